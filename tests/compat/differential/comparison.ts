/** Compares the two transcripts of a suite. */
import type { Transcript } from "./recording/transcript.ts";
import {
  classifyDifferences,
  compareResponses,
  type Difference,
  type KnownDifference,
} from "./report.ts";
import type { SavedResponse } from "./target.ts";

/** The path of a difference between a recorded request and the one that was just sent. */
export const REQUEST_PATH = "(request)";

/**
 * These requests depend on how often the client polled and on the order of its assignment, so only
 * the fingerprint detects a change to them.
 */
const POLLING_APIS = /^(ShareFetch|\w+GroupHeartbeat) /;

/** Two transcripts do not have the same test cases. */
export class CaseMismatchError extends Error {
  override name = "CaseMismatchError";
}

export interface Comparison {
  /** The differences that are not known. */
  readonly differences: readonly Difference[];
  readonly summary: string;
}

/**
 * If Kafka's transcript is recorded, the requests must match too. Throws `CaseMismatchError` if the
 * test cases differ or there are none.
 */
export function compareTranscripts(
  kafka: Transcript,
  ours: Transcript,
  { known, isRecorded }: { known: readonly KnownDifference[]; isRecorded: boolean },
): Comparison {
  if (kafka.length !== ours.length || kafka.length === 0) {
    throw new CaseMismatchError(`${kafka.length} test cases for Kafka, ${ours.length} for Takhin`);
  }
  const differences: Difference[] = [];
  let knownCount = 0;
  for (const [i, line] of kafka.entries()) {
    if (line === ours[i]) continue;
    const [expected, actual] = [line, ours[i]].map((each): SavedResponse => JSON.parse(each));
    const { label, request } = expected;
    if (actual.label !== label) {
      throw new CaseMismatchError(`test case "${label}" for Kafka is "${actual.label}" for Takhin`);
    }
    const { unknown, seen } = classifyDifferences(compareResponses(expected, actual), known);
    if (isRecorded && actual.request !== request && !POLLING_APIS.test(label)) {
      unknown.push({ label, request, path: REQUEST_PATH, kafka: request, ours: actual.request });
    }
    differences.push(...unknown);
    if (seen.size > 0) knownCount++;
  }
  const suffix = knownCount === 0 ? "" : `, ${knownCount} with known differences`;
  return { differences, summary: `${kafka.length} comparisons${suffix}` };
}
