/** The listeners that Kafka's images derive if `listeners` is not set. */
import type { Draft } from "./draft.ts";
import { IMAGE_CONFIG_FILE } from "./image.ts";

const ADVERTISED = "advertised.listeners";
const DEFAULT_PORT = "9092";
const DEFAULT_LISTENER = `PLAINTEXT://0.0.0.0:${DEFAULT_PORT}`;

export function completeListeners(draft: Draft): void {
  const hasLegacyAddress = applyLegacyAddress(draft);
  const origin = draft.entries.get("listeners")?.origin.name;
  const isImageDefault = origin === draft.files.resolve(IMAGE_CONFIG_FILE) &&
    draft.get("listeners") === DEFAULT_LISTENER;
  if (origin !== undefined && !isImageDefault) return;
  const advertised = draft.isFromKafka(ADVERTISED) ? draft.listeners(ADVERTISED) : [];
  // Bitnami's image binds Kafka's default listener, whatever port it advertises.
  const bindsDefault = draft.originOf(ADVERTISED).startsWith("KAFKA_CFG_") &&
    advertised.every(({ name }) => name === "PLAINTEXT");
  if (advertised.length > 0 && !bindsDefault) {
    const bound = advertised.map(({ name, port }) => `${name}://0.0.0.0:${port}`);
    draft.set("listeners", bound.join(","), draft.originOf(ADVERTISED));
  } else if (draft.hasKafkaSettings || hasLegacyAddress) {
    draft.setDefault("listeners", DEFAULT_LISTENER);
  }
}

/**
 * Before Kafka 3.0, `advertised.host.name` and `advertised.port` could specify the only listener.
 * Returns whether they do.
 */
function applyLegacyAddress(draft: Draft): boolean {
  const prefix = ["KAFKA_", "KAFKA_CFG_"]
    .find((each) => draft.variable(`${each}ADVERTISED_HOST_NAME`) !== "");
  if (prefix === undefined || draft.entries.has(ADVERTISED)) return false;
  const name = `${prefix}ADVERTISED_HOST_NAME`;
  const port = draft.variable(`${prefix}ADVERTISED_PORT`) || DEFAULT_PORT;
  draft.set(ADVERTISED, `PLAINTEXT://${draft.variable(name)}:${port}`, name);
  return true;
}
