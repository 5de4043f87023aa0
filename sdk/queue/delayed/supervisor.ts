/** Runs a worker's forwarder while the queue has a usable topic of delayed jobs, and reports its problems. */
import { nullOn } from "../../../client/admin/requests.ts";
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { currentTopic } from "../../../client/producer/topic_sender.ts";
import { awaitWithTimeout, sleep } from "../../../lib/async/clock.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import type { ProgressMonitor, Wait } from "../../runtime/progress.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { Forwarder, type ForwarderOptions } from "./forwarder.ts";
import { ABSENT, delayedTopicOf, requireRetention, requireUsable } from "./topic.ts";

/** How late a queue's first delayed job can be. */
const DISCOVERY_MS = 1_000;
const DENIED_DISCOVERY_MS = 60_000;
const MAINTENANCE_MS = 10_000;
const RETRY_BACKOFF_MS = 250;
const LEAVE_MS_MAX = 5_000;

/** A commit fails with these during a rebalance. */
const REBALANCING: readonly unknown[] = [
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
];

type Activity = "Checking" | "Forwarding" | "Purging";

export class ForwarderSupervisor {
  private readonly cluster: ClusterClient;
  private readonly topic: string;
  /** The activities that have not succeeded since they started. */
  private readonly pending = new Map<Activity, { readonly sinceMs: number; cause?: unknown }>();
  private forwarder: Forwarder | null = null;
  private forwarding: Promise<void> = Promise.resolve();
  private topicId: string | null = null;
  private isDenied = false;
  private stopping: Promise<void> | null = null;

  constructor(private readonly options: ForwarderOptions, monitor: ProgressMonitor) {
    this.cluster = options.openCluster();
    this.topic = delayedTopicOf(options.queue);
    monitor.watch(() => this.waits());
    void this.run();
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

  private async run(): Promise<void> {
    while (this.stopping === null) {
      await this.attempt("Checking", () => this.check());
      const { forwarder, cluster, isDenied } = this;
      if (forwarder !== null) await this.attempt("Purging", () => forwarder.purge(cluster));
      const discoveryMs = isDenied ? DENIED_DISCOVERY_MS : DISCOVERY_MS;
      await sleep(cluster.clock, forwarder === null ? discoveryMs : MAINTENANCE_MS);
    }
  }

  /** The broker logs each denial, so after the first one, this looks among the topics that the principal may see. */
  private async findTopicId(): Promise<string | null> {
    const { cluster, topic } = this;
    if (this.isDenied) {
      if (!(await cluster.metadata(null)).topics.some(({ name }) => name === topic)) return null;
      this.isDenied = false;
    }
    try {
      return (await currentTopic(cluster, topic, false).catch(nullOn(...ABSENT)))?.topicId ?? null;
    } catch (error) {
      this.isDenied = this.topicId === null &&
        codeOf(error) === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
      throw error;
    }
  }

  private async check(): Promise<void> {
    const { cluster, options } = this;
    this.topicId = await this.findTopicId();
    if (this.topicId !== this.forwarder?.topicId) await this.retire(LEAVE_MS_MAX);
    if (this.topicId === null) return;
    try {
      await requireUsable(cluster, options.queue);
    } catch (error) {
      if (!isRetriableError(error)) await this.retire(LEAVE_MS_MAX);
      throw error;
    }
    if (this.forwarder === null && this.stopping === null) {
      this.forwarder = new Forwarder(options, this.topicId);
      this.forwarding = this.forward(this.forwarder);
    }
    // Stopping the forwarder for this would only lose more jobs.
    await requireRetention(cluster, options.queue);
  }

  private async forward(forwarder: Forwarder): Promise<void> {
    while (this.forwarder === forwarder) {
      const hasSucceeded = await this.attempt("Forwarding", () => forwarder.step());
      if (!hasSucceeded) await sleep(this.cluster.clock, RETRY_BACKOFF_MS);
    }
    await this.attempt("Purging", () => forwarder.purge(this.cluster));
    await this.attempt("Forwarding", () => forwarder.consumer[Symbol.asyncDispose]());
    this.pending.delete("Purging");
    this.pending.delete("Forwarding");
  }

  private async retire(timeoutMs: number): Promise<void> {
    const { forwarder } = this;
    if (forwarder === null) return;
    this.forwarder = null;
    await awaitWithTimeout(this.cluster.clock, timeoutMs, this.forwarding);
    forwarder.disconnect();
  }

  /** If a handler crashes before this resolves, the jobs of the round are forwarded again, with new attempts. */
  async awaitCommit(): Promise<void> {
    await this.forwarder?.awaitRound();
  }

  /** Never rejects. */
  stop(timeoutMs: number): Promise<void> {
    return this.stopping ??= this.retire(timeoutMs).then(() => this.cluster.close());
  }
}
