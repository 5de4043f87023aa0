/** Runs a worker's forwarder while the queue has a usable topic of delayed jobs, and reports its problems. */
import { ABSENT } from "../../../client/admin/delayed_jobs.ts";
import { type ClusterClient, isRetriableError, requireNoError } from "../../../client/cluster.ts";
import type { TopicMetadata } from "../../../client/cluster.ts";
import { backoffMs } from "../../../lib/async/backoff.ts";
import { awaitWithTimeout, sleep } from "../../../lib/async/clock.ts";
import { delayedTopicOf } from "../../../protocol/delayed_jobs.ts";
import { codeOf, ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { ProgressMonitor, Wait } from "../../runtime/progress.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { Forwarder, type ForwarderOptions } from "./forwarder.ts";
import { checkIfChanged, requirePermissions, requireRetention, requireUsable } from "./topic.ts";

/** How late a queue's first delayed job can be. */
const DISCOVERY_MS = 500;
const DENIED_DISCOVERY_MS = 60_000;
const MAINTENANCE_MS = 10_000;
const RETRY_BACKOFF_MS = 250;
const LEAVE_MS_MAX = 5_000;
const REJOIN_MS_MAX = 300_000;

/** A commit fails with these during a rebalance. */
const REBALANCING: readonly unknown[] = [
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
];

type Activity = "Checking" | "Forwarding" | "Purging" | "Taking over";

const deniedMessage = (queue: string, topic: string) =>
  `This worker cannot run delayed jobs of queue ${queue}. If it has any, grant Write and DescribeConfigs on topic ` +
  `${queue}; Read, Write, Delete and DescribeConfigs on topic ${topic}; and Read on group ${topic}.`;

const lookups = new WeakMap<object, { names: Set<string>; found: Promise<TopicMetadata[]> }>();

/** Waits up to `DISCOVERY_MS`, so that workers that share connections send one request. If it fails, each sends its own. */
async function lookUp(cluster: ClusterClient, topic: string): Promise<TopicMetadata | undefined> {
  const [key, names] = [cluster.options.shared ?? cluster, new Set<string>()];
  const send = async () => lookups.delete(key) ? (await cluster.metadata([...names])).topics : [];
  const found = lookups.get(key)?.found ?? sleep(cluster.clock, DISCOVERY_MS).then(send);
  lookups.set(key, { found, names: (lookups.get(key)?.names ?? names).add(topic) });
  return (await found.catch(() => [])).find(({ name }) => name === topic);
}

export class ForwarderSupervisor {
  private readonly cluster: ClusterClient;
  private readonly topic: string;
  /** The activities that have not succeeded since they started. */
  private readonly pending = new Map<Activity, { readonly sinceMs: number; cause?: unknown }>();
  private forwarder: Forwarder | null = null;
  private topicId: string | null = null;
  private isDenied = false;
  private passed: string | null = null;
  private rejoin = { dueMs: 0, retries: 0 };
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
        // Other workers can have other permissions, versions and codecs, so this one leaves its levels to them.
        const isLocal = !(cause instanceof KafkaError) || /AUTHORIZ|UNSUPP/.test(cause.errorName);
        if (activity !== "Forwarding" || !isLocal || this.forwarder === null) return false;
        this.pending.set("Taking over", { ...wait, ...this.pending.get("Taking over"), cause });
        const delayMs = backoffMs(this.rejoin.retries++, MAINTENANCE_MS, REJOIN_MS_MAX);
        this.rejoin.dueMs = this.cluster.clock.monotonic() + delayMs;
        await this.retire(LEAVE_MS_MAX);
      }
      return false;
    }
  }

  private async run(): Promise<void> {
    let seen: TopicMetadata | undefined;
    while (this.stopping === null) {
      await this.attempt("Checking", () => this.check(seen));
      const { forwarder, cluster, isDenied } = this;
      if (forwarder !== null) await this.attempt("Purging", () => forwarder.purge(cluster));
      const { cause, sinceMs = 0 } = this.pending.get("Checking") ?? {};
      const failedMs = cause && !isRetriableError(cause) ? cluster.clock.monotonic() - sinceMs : 0;
      const restMs = Math.min(forwarder ? Infinity : failedMs, MAINTENANCE_MS - DISCOVERY_MS);
      await sleep(cluster.clock, isDenied ? DENIED_DISCOVERY_MS : restMs);
      seen = isDenied ? undefined : await lookUp(cluster, this.topic);
    }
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
    const { cluster, options: { queue }, topicId: previousId } = this;
    const topicId = this.topicId = await this.findTopicId(seen);
    if (topicId !== this.forwarder?.topicId) await this.retire(LEAVE_MS_MAX);
    if (topicId !== previousId) this.rejoin = { dueMs: 0, retries: 0 };
    if (topicId === null || cluster.clock.monotonic() < this.rejoin.dueMs) return;
    const passed = this.forwarder && this.passed;
    this.passed = await checkIfChanged(cluster, queue, passed, () => this.start(topicId));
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
      if (!hasSucceeded) await sleep(this.cluster.clock, RETRY_BACKOFF_MS);
      else if (forwarder.consumer.memberId) this.pending.delete("Taking over");
    }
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
    await this.forwarder?.awaitRound();
  }

  /** Never rejects. */
  stop(timeoutMs: number): Promise<void> {
    return this.stopping ??= this.retire(timeoutMs).then(() => this.cluster.close());
  }
}
