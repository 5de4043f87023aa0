/** Decides how a failed job is acknowledged, and supplies the backoff and dead letter that the broker does not (ADR 48). */
import type { ClusterClient } from "../../client/cluster.ts";
import type { AcknowledgeType, AcquiredRecord } from "../../client/share/acquired_record.ts";
import { backoffMs, defaultBackoffMsMax } from "../../lib/async/backoff.ts";
import { RejectError } from "./attempt.ts";
import type { ErrorReports } from "./error_reports.ts";
import { LetterWriter } from "./letter_writer.ts";
import {
  ATTEMPTS_DEFAULT,
  BACKOFF_MS_DEFAULT,
  type Policy,
  policyOf,
  type QueueName,
  readGroupConfigs,
  RECORD_LOCKS,
} from "./policy.ts";
import { applyDefaults } from "./setup.ts";

const BACKOFF_MS_MAX = defaultBackoffMsMax(BACKOFF_MS_DEFAULT);
const WRITE_BACKOFF_MS_MAX = 10_000;

/** A failure reads the group's configs again if they are older than this. */
const POLICY_AGE_MS_MAX = 1000;

export interface FailedJob {
  readonly record: AcquiredRecord;
  readonly error: Error;
  /** Frees the job's slot and keeps its lock for this long. Returns false early if the worker stops. */
  hold(delayMs: number): Promise<boolean>;
  /** Called when the job starts to wait for its dead letter, and after each failed write. */
  onBlocked(cause: string): void;
  /** Keeps the broker from discarding the job if the worker exits. */
  exempt(): Promise<void>;
}

export class Failures {
  /** Null if the principal may not read the group's configs. The broker alone then writes dead letters. */
  policy: Policy | null = null;
  private loadedMs = -Infinity;
  private loading: Promise<void> | null = null;
  private readonly letters: LetterWriter;
  private readonly warnings = new Set<string>();

  constructor(
    private readonly cluster: ClusterClient,
    private readonly queue: QueueName,
    private readonly errors: ErrorReports,
    private readonly warn: (message: string) => void,
  ) {
    this.letters = new LetterWriter(cluster, queue);
  }

  /** Must succeed before the first fetch. It throws while the topic is missing, because `setup()` creates that last. */
  async prepare(concurrency: number): Promise<void> {
    const { cluster, queue } = this;
    const { partitions } = await cluster.topic(queue.topic);
    const configs = await readGroupConfigs(cluster, queue.group);
    const warning = configs !== null
      ? await applyDefaults(cluster, queue, configs)
      : `Queue ${queue.topic} cannot verify that failed jobs are kept, or add errors to dead letters. ` +
        `Grant its workers DescribeConfigs on group ${queue.group}.`;
    if (warning !== null) this.warnOnce("defaults", warning);
    const jobsMax = partitions.length * Number(configs?.values[RECORD_LOCKS]);
    if (concurrency > jobsMax) {
      const limit = `at most ${jobsMax} jobs concurrently instead of ${concurrency}`;
      this.warnOnce("locks", `Queue ${queue.topic} runs ${limit}. Raise ${RECORD_LOCKS}.`);
    }
    await this.load();
  }

  private warnOnce(subject: "defaults" | "letters" | "locks", message: string): void {
    if (!this.warnings.has(subject)) this.warn(message);
    this.warnings.add(subject);
  }

  private async load(): Promise<void> {
    const configs = await readGroupConfigs(this.cluster, this.queue.group);
    this.policy = configs && policyOf(this.queue, configs);
    this.loadedMs = this.cluster.clock.monotonic();
  }

  /** Never rejects. The previous policy applies if the configs are unavailable. */
  async refresh(): Promise<void> {
    if (this.cluster.clock.monotonic() - this.loadedMs < POLICY_AGE_MS_MAX) return;
    await (this.loading ??= this.load()
      .catch((error) => this.errors.reportIfPersistent(error))
      .finally(() => this.loading = null));
  }

  /** Whether the job has no attempt left, and was delivered only for its dead letter. */
  isExhausted({ deliveryCount }: AcquiredRecord): boolean {
    return this.policy !== null && this.policy.reservesDelivery &&
      deliveryCount > this.policy.attempts;
  }

  /** Whether the broker would drop the job without a dead letter if this delivery ended in a crash. */
  wouldDiscard({ deliveryCount }: AcquiredRecord): boolean {
    const { policy } = this;
    return policy !== null && !policy.hasBrokerLetters && deliveryCount >= policy.attempts;
  }

  /** Returns null if the job must stay unacknowledged. Never rejects. */
  async settle(job: FailedJob): Promise<AcknowledgeType | null> {
    const { record, error } = job;
    const type = error instanceof RejectError ? "reject" : "release";
    for (let retries = 0; record.isHeld; retries++) {
      await this.refresh();
      const { policy } = this;
      if (record.lockDeadlineMs <= this.cluster.clock.monotonic()) return type;
      if (type === "release" && record.deliveryCount < (policy?.attempts ?? ATTEMPTS_DEFAULT)) {
        const delayMs = backoffMs(record.deliveryCount - 1, BACKOFF_MS_DEFAULT, BACKOFF_MS_MAX);
        // If the policy is unknown, a short outage could otherwise use up every attempt.
        if (!policy?.hasBrokerBackoff) await job.hold(delayMs);
        return type;
      }
      if (policy === null || policy.deadLetterTopic === null || !record.isHeld) return type;
      if (retries === 0) job.onBlocked(`${policy.deadLetterTopic} has not confirmed the write`);
      if (await this.writeLetter(job, policy)) return policy.afterLetter;
      if (policy.hasBrokerLetters) return type;
      await job.exempt();
      if (!await job.hold(backoffMs(retries, BACKOFF_MS_DEFAULT, WRITE_BACKOFF_MS_MAX))) break;
    }
    return null;
  }

  private async writeLetter(job: FailedJob, policy: Policy): Promise<boolean> {
    const { record, error } = job;
    const topic = policy.deadLetterTopic!;
    try {
      await this.letters.write(topic, record, error);
      return true;
    } catch (cause) {
      if (!record.isHeld) return false;
      const message =
        `Failed to write to the dead-letter topic ${topic} (${cause}). It must exist, and ` +
        `workers need Write on it, and DescribeConfigs on it and on ${this.queue.topic}.`;
      job.onBlocked(message);
      if (policy.hasBrokerLetters) {
        this.warnOnce(
          "letters",
          `${message} The broker writes the dead letter without the handler's error.`,
        );
      } else {
        this.errors.reportUnlessRepeated(
          new Error(`${message} Failed jobs stay in the queue.`, { cause }),
        );
      }
      return false;
    }
  }
}
