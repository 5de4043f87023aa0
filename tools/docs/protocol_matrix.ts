/** Generates the table of `docs/reference/protocol.md` from the API declarations and the API table. */
import { API_TABLE } from "../../broker/dispatch/preload_handlers.ts";
import { apiEntry } from "../../broker/dispatch/api_table.ts";
import { APIS } from "../../protocol/messages/mod.ts";
import type { Api } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";

function range(min: number, max: number): string {
  return min === max ? String(min) : `${min}-${max}`;
}

function isRemoved({ request }: Api): boolean {
  const { min, max } = parseVersions(request.versions);
  return max < min;
}

/** Formats the versions in Kafka 4.4.0. An unstable latest version is listed separately. */
function kafkaVersions({ request }: Api): string {
  const { min, max } = parseVersions(request.versions);
  return request.latestUnstable ? `${range(min, max - 1)}, ${max} unstable` : range(min, max);
}

/** Formats the supported versions, followed by the advertised ones and Kafka's if they differ. */
function versions(api: Api): string {
  const entry = apiEntry(api.key);
  if (entry === undefined) return "not supported";
  const supported = range(entry.min, entry.max);
  const others = { advertised: range(entry.advertisedMin, entry.max), Kafka: kafkaVersions(api) };
  const notes = Object.entries(others).filter(([, value]) => value !== supported)
    .map(([label, value]) => `(${label}: ${value})`);
  return [supported, ...notes].join(" ");
}

function row(api: Api): string {
  const { key, name, listeners } = api;
  const cells = isRemoved(api) ? ["–", "removed"] : [listeners.join(", "), versions(api)];
  return `| ${[key, name, ...cells].join(" | ")} |`;
}

/** Lists Kafka's APIs with the versions that Takhin advertises and supports. */
export function protocolMatrix(): string {
  const present = APIS.filter((api) => !isRemoved(api));
  return [
    `Takhin supports ${API_TABLE.length} of the ${present.length} APIs in Kafka 4.4.0.`,
    "",
    "| Key | API | Listeners | Versions |",
    "| --: | --- | --- | --- |",
    ...APIS.map(row),
  ].join("\n");
}
