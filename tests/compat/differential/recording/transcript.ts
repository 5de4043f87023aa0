/**
 * Converts saved responses to a form that depends on neither the time nor the machine. Live and
 * recorded responses are both compared in this form.
 */
import { BASE_TIME, FUTURE_TIME } from "../batches.ts";
import type { SavedResponse } from "../target.ts";

/** The test cases of a suite in order, each a `SavedResponse` in JSON. */
export type Transcript = readonly string[];

/** `BASE_TIME` in a transcript. Timestamps that are derived from it keep their distance. */
const FIXED_BASE_TIME = 1_000_000_000_000;
const EARLIEST_TIME = BASE_TIME - 1_000;
const UNIX_TIME_MS = /\b\d{13}\b/g;

/** Request values that differ between runs, and their replacements. Responses keep these values. */
const REQUEST_MASKS: readonly (readonly [RegExp, string])[] = [
  [/"topicId":"(?!A{20})[\w-]{22}"/g, '"topicId":"(id)"'],
  [/"clusterId":"[\w-]{22}"/g, '"clusterId":"(id)"'],
  [/([pP]roducerId|sessionId|shareSessionEpoch)":\d+/g, '$1":"(number)"'],
  [/"producerIdFilters":\[\d+/g, '"producerIdFilters":["(number)"'],
  // The size depends on the version of the compression library.
  [/"records":"\(\d+ bytes\)"/g, '"records":"(bytes)"'],
  [/(talk|throttled)[a-z\d]{8,}x\d+\.?/g, ""],
];

/** `directory` is the absolute path of the broker's data. */
export function transcriptOf(responses: readonly SavedResponse[], directory: string): Transcript {
  return responses.map(({ label, request, response }) =>
    JSON.stringify({ label, request: maskRequest(request, directory), response })
      .replaceAll(UNIX_TIME_MS, rebase)
  );
}

function maskRequest(request: string, directory: string): string {
  return REQUEST_MASKS.reduce(
    (text, [pattern, replacement]) => text.replaceAll(pattern, replacement),
    // One test case sends the path without its leading slash.
    request.replaceAll(directory.slice(1), "(directory)"),
  );
}

function rebase(digits: string): string {
  const time = Number(digits);
  const isDerived = time >= EARLIEST_TIME && time <= FUTURE_TIME;
  return isDerived ? String(time - BASE_TIME + FIXED_BASE_TIME) : digits;
}
