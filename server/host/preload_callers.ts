/** Importing this file loads `callersModule`. */
import { callersModule } from "../service_host.ts";
import * as callers from "./callers_module.ts";

callersModule.provide(callers);
