/**
 * Starts a node for tests and for programs that embed a broker. All modules are loaded in advance,
 * because the caller may supply a virtual clock, and an import takes real time.
 */
import "./startup/preload.ts";

export { checkStart, launchBroker as startBroker, type StartOptions } from "./launch_broker.ts";
