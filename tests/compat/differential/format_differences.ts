/** Formats differences for the report. */
import type { Json } from "../../../protocol/codec/json.ts";
import type { Difference } from "./report.ts";

/** Maximum number of differing fields printed per response. */
const FIELDS_MAX = 3;
/** Maximum number of characters printed per value. */
const SHOWN_MAX = 1_000;

/** Lists the first `casesMax` differing test cases, each with its fields and its request. */
export function formatDifferences(differences: readonly Difference[], casesMax: number): string {
  const entries = [...byVersions(differences)];
  const more = entries.length > casesMax ? [`... ${entries.length - casesMax} more`] : [];
  return [...entries.slice(0, casesMax), ...more].join("\n  ");
}

/** Matches the API and version at the start of a label, including a scenario's level. */
const VERSION = /^(\S+) v(-?\d+(?:@\d+)?) /;

/**
 * Yields one entry, with the first differing fields, per test case that differs the same way in
 * several versions.
 */
function* byVersions(differences: readonly Difference[]): Generator<string> {
  const fields = new Map<string, string[]>();
  const requests = new Map<string, string>();
  for (const difference of differences) {
    const { label, request } = difference;
    const seen = fields.get(label) ?? [];
    requests.set(label.replace(VERSION, "$1 "), request);
    seen.push(formatDifference(difference));
    fields.set(label, seen);
  }
  const versions = new Map<string, string[]>();
  for (const [label, seen] of fields) {
    const version = VERSION.exec(label)?.[2] ?? "";
    const more = seen.length > FIELDS_MAX ? [`(${seen.length} fields)`] : [];
    const entry = [label.replace(VERSION, "$1 "), ...seen.slice(0, FIELDS_MAX), ...more]
      .join("\n    ");
    versions.set(entry, [...versions.get(entry) ?? [], version]);
  }
  for (const [entry, seen] of versions) {
    const request = show(requests.get(entry.slice(0, entry.indexOf("\n"))));
    yield `${entry.replace("\n", ` (v${seen.join(", ")})\n`)}\n    request ${request}`;
  }
}

function formatDifference({ path, kafka, ours }: Difference): string {
  return `${path}: Kafka ${show(kafka)}, Takhin ${show(ours)}`;
}

function show(value: Json | undefined): string {
  const text = JSON.stringify(value) ?? "(nothing)";
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}...` : text;
}
