/** Takhin-specific topic configs for tiered storage. */
import { type ConfigKeys, long } from "../define.ts";

export const REMOTE_TOPIC_CONFIGS = {
  "takhin.remote.lag.ms": long(600_000, {
    doc: "Maximum time that a committed record exists only locally if the topic is tiered, in " +
      "milliseconds. A lower value causes more requests to the object store.",
    min: 0,
    internal: true,
  }),
} as const satisfies ConfigKeys;
