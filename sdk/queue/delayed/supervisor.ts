/** Runs a worker's forwarder while the queue has a usable topic of delayed jobs, and reports its problems. */
import { ABSENT } from "../../../client/admin/delayed_jobs.ts";
import {
  type ClusterClient,
  isRetriableError,
  requireNoError,
  type TopicMetadata,
} from "../../../client/cluster.ts";
import { awaitWithTimeout, sleep } from "../../../lib/async/clock.ts";
import { delayedTopicOf } from "../../../protocol/delayed_jobs.ts";
import { codeOf, ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { ProgressMonitor, Wait } from "../../runtime/progress.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { Forwarder, type ForwarderOptions } from "./forwarder.ts";
import { checkIfChanged, requirePermissions, requireRetention, requireUsable } from "./topic.ts";
import { BATCH_MS, lookUpInBatch } from "./topic_lookup.ts";

const DENIED_DISCOVERY_MS = 60_000;
const MAINTENANCE_MS = 10_000;
const RETRY_BACKOFF_MS = 250;
const LEAVE_MS_MAX = 5_000;
const UNEXPECTED_ERROR_MS_MAX = 2_000;

/** The worker may be the only one, so jobs can wait this long after the cause of its leaving is fixed. */
const REJOIN_MS = 20_000;

/** Other workers can have other permissions, versions and codecs. */
const WORKER_ERRORS: readonly unknown[] = [
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
];

/** A commit fails with these during a rebalance. */
const REBALANCING: readonly unknown[] = [
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
];

type Activity = "Checking" | "Forwarding" | "Purging" | "Taking over";

const deniedMessage = (queue: string, topic: string) =>
  `This worker cannot run delayed jobs of queue ${queue}. If it has any, grant Write and DescribeConfigs on topic ` +
  `${queue}; Read, Write, Delete and DescribeConfigs on topic ${topic}; and Read on group ${topic}. ` +
  `Otherwise, Describe on topic ${topic} ends this warning.`;

/** Whether the worker must leave its levels to the other workers. An unexpected error may be transient. */
export function mustLeave(error: unknown, failedMs: number): boolean {
  if (error instanceof KafkaError) return WORKER_ERRORS.includes(error.code);
  return !isRetriableError(error) && failedMs >= UNEXPECTED_ERROR_MS_MAX;
}

export class ForwarderSupervisor {
  private readonly cluster: ClusterClient;
  private readonly topic: string;
  /** The activities that have not succeeded since they started. */
  private readonly pending = new Map<Activity, { readonly sinceMs: number; cause?: unknown }>();
  private forwarder: Forwarder | null = null;
  private topicId: string | null = null;
  private isDenied = false;
  private passedConfigs: string | null = null;
  private rejoinMs = 0;
  private stopping: Promise<void> | null = null;

  constructor(private readonly options: ForwarderOptions, monitor: ProgressMonitor, key: string) {
    this.cluster = options.openCluster();
    this.topic = delayedTopicOf(options.queue);
    monitor.watch(() => this.waits());
    void this.run(key);
  }

  private subjectOf(activity: Activity): string {
    return `${activity} the delayed jobs in ${this.topic}`;
  }

  private *waits(): Iterable<Wait> {
    if (this.topicId === null) return;
    yield* this.forwarder?.waits() ?? [];
    for (const [activity, { sinceMs, cause }] of this.pending) {
      yield {
        code: "UNAVAILABLE",
        subject: this.subjectOf(activity),
        cause: cause ?? this.forwarder?.cluster.lastRetry?.error ?? "the broker has not responded",
        sinceMs,
        topic: this.topic,
      };
    }
  }

  /** Returns whether it succeeded. A queue without delayed jobs reports nothing. */
  private async attempt(activity: Activity, work: () => Promise<void>): Promise<boolean> {
    const wait = this.pending.get(activity) ?? { sinceMs: this.cluster.clock.monotonic() };
    this.pending.set(activity, wait);
    try {
      await work();
      this.pending.delete(activity);
      return true;
    } catch (cause) {
      wait.cause = cause;
      const isTransient = isRetriableError(cause) || REBALANCING.includes(codeOf(cause));
      if (!isTransient && this.topicId !== null && !this.cluster.isClosed) {
        const message = `${this.subjectOf(activity)} failed: ${messageOf(cause)}`;
        this.options.report(new Error(message, { cause }));
      }
      return false;
    }
  }

  private async run(sharingKey: string): Promise<void> {
    let seen: TopicMetadata | undefined;
    while (this.stopping === null) {
      await this.attempt("Checking", () => this.check(seen));
      const { forwarder, cluster, topic } = this;
      if (forwarder !== null) await this.attempt("Purging", () => forwarder.purge(cluster));
      await sleep(cluster.clock, this.lookupDelayMs());
      seen = this.isDenied ? undefined : await lookUpInBatch(cluster, sharingKey, topic);
    }
  }

  /** A missing topic is polled with every batch. A failing check backs off by the time for which it has failed. */
  private lookupDelayMs(): number {
    if (this.isDenied) return DENIED_DISCOVERY_MS;
    const delayMsMax = MAINTENANCE_MS - BATCH_MS;
    if (this.forwarder !== null) return delayMsMax;
    const failure = this.pending.get("Checking");
    if (failure === undefined || isRetriableError(failure.cause)) return 0;
    return Math.min(delayMsMax, this.cluster.clock.monotonic() - failure.sinceMs);
  }

  /** The broker logs each denial, so after the first one, this looks among the topics that the principal may see. */
  private async findTopicId(seen?: TopicMetadata): Promise<string | null> {
    const { cluster, topic } = this;
    if (this.isDenied) {
      if (!(await cluster.metadata(null)).topics.some(({ name }) => name === topic)) return null;
    }
    const { errorCode, topicId } = seen ?? (await cluster.metadata([topic])).topics[0];
    this.isDenied = this.topicId === null && errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    if (this.isDenied) this.options.warn?.(deniedMessage(this.options.queue, topic));
    if (ABSENT.some((name) => errorCode === ErrorCode[name])) return null;
    requireNoError(errorCode);
    return topicId;
  }

  private async check(seen?: TopicMetadata): Promise<void> {
    const { cluster, options: { queue } } = this;
    const topicId = this.topicId = await this.findTopicId(seen);
    if (topicId !== this.forwarder?.topicId) await this.retire(LEAVE_MS_MAX);
    if (topicId === null || cluster.clock.monotonic() < this.rejoinMs) return;
    const passed = this.forwarder === null ? null : this.passedConfigs;
    this.passedConfigs = await checkIfChanged(cluster, queue, passed, () => this.start(topicId));
  }

  private async start(topicId: string): Promise<void> {
    const { cluster, options } = this;
    try {
      await requirePermissions(cluster, options.queue);
      await requireUsable(cluster, options.queue);
    } catch (error) {
      if (!isRetriableError(error)) await this.retire(LEAVE_MS_MAX);
      throw error;
    }
    if (this.forwarder === null && this.stopping === null) {
      this.forwarder = new Forwarder(options, topicId);
      void this.forward(this.forwarder);
    }
    // Stopping the forwarder for this would only lose more jobs.
    await requireRetention(cluster, options.queue);
  }

  private async forward(forwarder: Forwarder): Promise<void> {
    while (this.forwarder === forwarder) {
      const hasSucceeded = await this.attempt("Forwarding", () => forwarder.step());
      if (!hasSucceeded && this.forwarder === forwarder) await this.backOff();
      else if (hasSucceeded && forwarder.consumer.memberId) this.pending.delete("Taking over");
    }
  }

  private async backOff(): Promise<void> {
    const { clock } = this.cluster;
    const { cause, sinceMs = Infinity } = this.pending.get("Forwarding") ?? {};
    if (!mustLeave(cause, clock.monotonic() - sinceMs)) return sleep(clock, RETRY_BACKOFF_MS);
    this.pending.set("Taking over", { sinceMs, ...this.pending.get("Taking over"), cause });
    this.rejoinMs = clock.monotonic() + REJOIN_MS;
    await this.retire(LEAVE_MS_MAX);
  }

  private async leave(forwarder: Forwarder): Promise<void> {
    await forwarder.awaitRound();
    await this.attempt("Purging", () => forwarder.purge(this.cluster));
    await this.attempt("Forwarding", () => forwarder.consumer[Symbol.asyncDispose]());
    this.pending.delete("Purging");
    this.pending.delete("Forwarding");
  }

  private async retire(timeoutMs: number): Promise<void> {
    const { forwarder } = this;
    if (forwarder === null) return;
    this.forwarder = null;
    await awaitWithTimeout(this.cluster.clock, timeoutMs, this.leave(forwarder));
    forwarder.disconnect();
  }

  /** If a handler crashes before this resolves, the jobs of the round are forwarded again, with new attempts. */
  async awaitCommit(): Promise<void> {
    this.forwarder?.markActive();
    await this.forwarder?.awaitRound();
  }

  /** Never rejects. */
  stop(timeoutMs: number): Promise<void> {
    return this.stopping ??= this.retire(timeoutMs).then(() => this.cluster.close());
  }
}
