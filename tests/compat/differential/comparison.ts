/**
 * Compares the transcripts of one suite over several attempts. Brokers apply metadata changes
 * asynchronously, and timeouts can fire on a busy machine, so a test case fails only if it differs
 * in every attempt.
 */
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

interface Verdict {
  /** The line of Kafka's transcript. */
  readonly kafka: string;
  readonly unknown: readonly Difference[];
  readonly hasKnown: boolean;
}

export class Comparison {
  private verdicts: readonly Verdict[] = [];

  /** If Kafka's transcripts are recorded, the requests must match too. */
  constructor(
    private readonly known: readonly KnownDifference[],
    private readonly isRecorded: boolean,
  ) {}

  /** Adds an attempt. Throws `CaseMismatchError` if the test cases differ or there are none. */
  add(kafka: Transcript, ours: Transcript): void {
    if (kafka.length !== ours.length || kafka.length === 0) {
      throw new CaseMismatchError(
        `${kafka.length} test cases for Kafka, ${ours.length} for Takhin`,
      );
    }
    const earlier = this.verdicts.length === kafka.length ? this.verdicts : [];
    this.verdicts = kafka.map((line, i) =>
      earlier[i]?.unknown.length === 0 ? earlier[i] : this.compare(line, ours[i])
    );
  }

  /** The unexpected differences of the test cases that have not matched in any attempt. */
  get differences(): Difference[] {
    return this.verdicts.flatMap(({ unknown }) => unknown);
  }

  /** Kafka's response to each test case, from the attempt that matched, or else from the last. */
  get kafkaTranscript(): Transcript {
    return this.verdicts.map(({ kafka }) => kafka);
  }

  get summary(): string {
    const known = this.verdicts.filter(({ hasKnown }) => hasKnown).length;
    const suffix = known === 0 ? "" : `, ${known} with known differences`;
    return `${this.verdicts.length} comparisons${suffix}`;
  }

  private compare(kafka: string, ours: string): Verdict {
    if (kafka === ours) return { kafka, unknown: [], hasKnown: false };
    const [expected, actual] = [kafka, ours].map((line): SavedResponse => JSON.parse(line));
    const { label, request } = expected;
    if (actual.label !== label) {
      throw new CaseMismatchError(`test case "${label}" for Kafka is "${actual.label}" for Takhin`);
    }
    const { unknown, seen } = classifyDifferences(compareResponses(expected, actual), this.known);
    if (this.isRecorded && actual.request !== request && !POLLING_APIS.test(label)) {
      unknown.push({ label, request, path: REQUEST_PATH, kafka: request, ours: actual.request });
    }
    return { kafka, unknown, hasKnown: seen.size > 0 };
  }
}
