/** Keys that are dynamic in Kafka, but that Takhin reads only at startup. */
import type { BrokerConfigName } from "./broker/mod.ts";

/** Takhin rejects any dynamic change of these. */
export const STARTUP_ONLY_KEYS: readonly BrokerConfigName[] = [
  "listeners",
  "listener.security.protocol.map",
];

/** TLS listeners read these keys when they open, and not when they reload their certificates. */
export const READ_AT_START = ["ssl.client.auth", "ssl.principal.mapping.rules"] as const;

/** Whether a change of the key takes effect only after a restart, despite its declared update mode. */
export function needsRestart(name: string): boolean {
  return [...STARTUP_ONLY_KEYS, ...READ_AT_START].some((key) => key === name);
}
