/** The option names of `start`. `reset` accepts them too, so that both can take the same object. */
import { CONNECTION_OPTIONS } from "../../runtime/clients.ts";
import { PROCESSING_OPTIONS } from "../processing/options.ts";

export const START_OPTIONS = [
  ...CONNECTION_OPTIONS,
  ...PROCESSING_OPTIONS,
  "guarantee",
  "compression",
  "stateDirectory",
  "address",
  "startAt",
  "commitInterval",
  "idleTimeout",
  "sessionTimeout",
  "replicationFactor",
  "acceptChanges",
  "signal",
  "timeout",
] as const;
