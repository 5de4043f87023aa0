/** Runs the suites of one set, repeats those that time out, and reports one check per suite. */
import { messageOf } from "../../../sdk/runtime/thrown.ts";
import { CheckError, type Report } from "../report.ts";
import { type Brokers, withLiveKafka, withRecordedKafka } from "./brokers.ts";
import {
  CaseMismatchError,
  compareTranscripts,
  type Comparison,
  REQUEST_PATH,
} from "./comparison.ts";
import { formatDifferences } from "./format_differences.ts";
import { KNOWN_DIFFERENCES } from "./known.ts";
import { recordCommand, RecordingError } from "./recording/recordings.ts";
import type { SuiteSet } from "./suites/suite_set.ts";
import { isCausedByTimeout, isTimeoutError } from "./timeouts.ts";

/** `replay` reads Kafka's responses from the recordings. `record` is live and writes them. */
export type Mode = "live" | "record" | "replay";

/** Maximum number of attempts at a suite that times out. One must match completely. */
const ATTEMPTS_MAX = 4;
/** Maximum number of differing test cases printed if a suite fails, and if it is repeated. */
const FAILED_CASES_MAX = 200;
const REPEATED_CASES_MAX = 3;

interface Progress {
  attempts: number;
}

export class SuiteSetRun {
  /** The selected suites that have not been reported yet, in order. */
  private readonly pending = new Map<string, Progress>();

  constructor(
    private readonly set: SuiteSet,
    selected: ReadonlySet<string>,
    private readonly mode: Mode,
    private readonly report: Report,
  ) {
    for (const suite of Object.keys(set.suites).filter((suite) => selected.has(suite))) {
      this.pending.set(suite, { attempts: 0 });
    }
  }

  /** A broker that crashes or does not start fails the remaining suites without another attempt. */
  async run(): Promise<void> {
    const withBrokers = this.mode === "replay" ? withRecordedKafka : withLiveKafka;
    try {
      while (this.pending.size > 0) await withBrokers(this.set, (brokers) => this.runOn(brokers));
    } catch (error) {
      const names = [...this.pending.keys()];
      if (names.length === 0) names.push(`the brokers for ${this.set.name} shut down gracefully`);
      for (const name of names) await this.fail(name, describeError(error));
    }
  }

  /** Returns when all suites are reported, or when the next attempt needs new brokers. */
  private async runOn(brokers: Brokers): Promise<void> {
    const { suites, sharesState } = this.set;
    do {
      for (const suite of Object.keys(suites)) {
        if (this.pending.size === 0) return;
        const progress = this.pending.get(suite);
        if (progress !== undefined) {
          if (!await this.attempt(suite, progress, brokers)) return;
        } else if (sharesState && this.precedesPending(suite)) await brokers.run(suite);
      }
    } while (!sharesState);
  }

  private precedesPending(suite: string): boolean {
    const suites = Object.keys(this.set.suites);
    return suites.slice(suites.indexOf(suite)).some((later) => this.pending.has(later));
  }

  /** Returns false if the suite did not complete, which leaves the brokers in an unknown state. */
  private async attempt(suite: string, progress: Progress, brokers: Brokers): Promise<boolean> {
    const isLast = ++progress.attempts === ATTEMPTS_MAX;
    const startMs = performance.now();
    const isRecorded = this.mode === "replay";
    let comparison: Comparison;
    try {
      const [kafka, ours] = await brokers.run(suite);
      comparison = compareTranscripts(kafka, ours, { known: KNOWN_DIFFERENCES, isRecorded });
      if (this.mode === "record") await brokers.recordings.write(suite, kafka);
    } catch (error) {
      if (error instanceof RecordingError) throw error;
      // In a replay, the error comes from Takhin, and a retry would hide an occasional hang.
      const isFinal = isLast || isRecorded || !isTimeoutError(error);
      const hint = error instanceof CaseMismatchError ? this.staleHint(suite) : "";
      await this.failAttempt(suite, isFinal, hint + describeError(error));
      return false;
    }
    const { differences, summary } = comparison;
    if (differences.length === 0) {
      this.pending.delete(suite);
      const seconds = Math.round((performance.now() - startMs) / 1000);
      await this.report.check(suite, () => `${summary} (${seconds} s)`);
      return true;
    }
    const hint = differences.some(({ path }) => path === REQUEST_PATH) ? this.staleHint(suite) : "";
    const isFinal = isLast || !isCausedByTimeout(suite, differences);
    const cases = formatDifferences(differences, isFinal ? FAILED_CASES_MAX : REPEATED_CASES_MAX);
    await this.failAttempt(suite, isFinal, `${hint}${differences.length} differences: ${cases}`);
    return true;
  }

  /** Requests are built from earlier responses, so a bug in the broker can also change them. */
  private staleHint(suite: string): string {
    if (this.mode !== "replay") return "";
    return `the requests differ from the recording; if it is stale, run ${
      recordCommand([suite])
    }\n  `;
  }

  private async failAttempt(suite: string, isLast: boolean, message: string): Promise<void> {
    if (isLast) await this.fail(suite, message);
    else this.report.note(`repeating ${suite} after a timeout: ${message}`);
  }

  private async fail(name: string, message: string): Promise<void> {
    this.pending.delete(name);
    await this.report.check(name, () => Promise.reject(new CheckError(message)));
  }
}

/** A scenario's error names the scenario, and has the failure as its cause. */
function describeError(error: unknown): string {
  const cause = error instanceof Error ? error.cause : undefined;
  return cause === undefined ? messageOf(error) : `${messageOf(error)}: ${messageOf(cause)}`;
}
