/** Writes jobs to a queue's topic, each within its deadline, and follows changes of the topic's partitions. */
import { setImmediate } from "node:timers";
import type { ClusterClient } from "../../client/cluster.ts";
import type { ProducerOptions, RecordMetadata } from "../../client/producer/producer.ts";
import { TopicSender, type TrackedRecord } from "../../client/producer/topic_sender.ts";
import { queueOfDelayed } from "../../protocol/delayed_jobs.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import type { Calls } from "../runtime/calls.ts";
import { TimeoutError } from "../runtime/timeout_error.ts";
import { explainMissingTopic, isMissingTopic } from "./setup.ts";

/** Longer than Kafka's `broker.session.timeout.ms`, after which a dead leader is replaced. */
export const ADD_TIMEOUT_MS = 10_000;

/** A topic that is missing for this long is not being created, so a longer timeout would not help. */
const CREATION_MS_MAX = 5_000;

/** A worker receives the whole batch for each job that it acquires, so batches are small. */
const BATCH_RECORDS_MAX = 100;

interface Job extends TrackedRecord {
  readonly result: PromiseWithResolvers<RecordMetadata>;
  readonly hasDeadline: boolean;
}

export class JobSender {
  private readonly sender: TopicSender<Job>;
  /** The time of the last acknowledgement by partition. Null represents any partition. */
  private readonly acknowledgedMs = new Map<number | null, number>();

  constructor(
    private readonly cluster: ClusterClient,
    private readonly calls: Calls,
    private readonly topic: string,
    encoding: Pick<ProducerOptions, "compression" | "compressesOversized">,
  ) {
    this.sender = new TopicSender(cluster, {
      topic,
      ...encoding,
      // The group of an automatically created topic would start at the end, and skip this job.
      allowAutoTopicCreation: false,
      linger: () => new Promise((resolve) => setImmediate(resolve)),
      batchRecordsMax: BATCH_RECORDS_MAX,
      random: Math.random,
    }, (job, result) => this.complete(job, result));
  }

  /**
   * Throws `TimeoutError`, or the broker's permanent error. A bulk load must not fail on a healthy broker, so the default
   * timeout starts over whenever a job ahead of this one is acknowledged. The job is sent only once `ready` resolves.
   */
  send(
    record: RecordInput,
    timeoutMs?: number,
    requestedPartition?: number,
    ready?: Promise<void>,
  ): Promise<RecordMetadata> {
    const job: Job = {
      key: record.key,
      value: record.value,
      headers: record.headers,
      timestamp: record.timestamp,
      requestedPartition,
      isCanceled: false,
      isInDoubt: false,
      partition: null,
      order: 0,
      result: Promise.withResolvers(),
      hasDeadline: timeoutMs !== Infinity,
    };
    const startMs = this.cluster.clock.monotonic();
    const progressMs = timeoutMs === undefined
      ? () => this.acknowledgedMs.get(job.partition)
      : undefined;
    if (ready === undefined) this.sender.send(job);
    else ready.then(() => this.sender.send(job), job.result.reject);
    return this.calls.limit(timeoutMs ?? ADD_TIMEOUT_MS, job.result.promise, (reason) => {
      job.isCanceled = true;
      const { lastRetry } = this.cluster;
      const cause = lastRetry !== null && lastRetry.atMs >= startMs ? lastRetry.error : undefined;
      const queue = queueOfDelayed(this.topic) ?? this.topic;
      const isOfQueue = cause?.message.includes(`topic ${queue}:`);
      const explained = isOfQueue ? explainMissingTopic(cause, queue) as Error : cause;
      const isAbsent = isOfQueue && isMissingTopic(cause) && !job.isInDoubt;
      if (isAbsent && this.cluster.clock.monotonic() - startMs >= CREATION_MS_MAX) return explained;
      const [outcome, meaning] = job.isInDoubt
        ? ["unknown", "The outcome is unknown: the job may have been stored"] as const
        : ["failed", "The job was not stored"] as const;
      return new TimeoutError(`add() to ${this.topic} ${reason}. ${meaning}`, outcome, explained);
    }, progressMs);
  }

  /** Makes the next job wait for current metadata. */
  invalidate(): void {
    this.sender.invalidate();
  }

  private complete(job: Job, result: RecordMetadata | Error): void {
    // The topic may still be in creation. The error of a missing partition has another form.
    const isMissing = isMissingTopic(result) && result.message.includes(`topic ${this.topic}:`);
    if (isMissing && job.hasDeadline && !job.isCanceled) return this.sender.send(job);
    if (result instanceof Error) return job.result.reject(explainMissingTopic(result, this.topic));
    const nowMs = this.cluster.clock.monotonic();
    this.acknowledgedMs.set(result.partition, nowMs).set(null, nowMs);
    job.result.resolve(result);
  }
}
