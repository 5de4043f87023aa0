// This file runs from its copy in .cache/site, where `deno task site` also writes the settings.
import { createConfig } from "../../../tools/docs/site/config.ts";
import settings from "./settings.json";

export default createConfig(settings);
