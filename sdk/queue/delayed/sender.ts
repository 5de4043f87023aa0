/** Adds delayed jobs, once their topic is known to be safe. */
import { hasOverdueJobs } from "../../../client/admin/delayed_jobs.ts";
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { delayedTopicOf } from "../../../protocol/delayed_jobs.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { CompressionId } from "../../../protocol/records/compression/codecs.ts";
import type { Calls } from "../../runtime/calls.ts";
import type { JobPosition } from "../api.d.ts";
import { JobSender } from "../job_sender.ts";
import { withNewId } from "../jobs.ts";
import { withHint } from "../setup.ts";
import { delayed, type Due } from "./levels.ts";
import { checkIfChanged, setUpDelayedTopic } from "./topic.ts";

/** Configs can change at any time, so the topic is checked again after this long. */
const CHECK_VALID_MS = 5_000;

const INSPECTION_MS = 300_000;
const OVERDUE_MS = 60_000;

export class DelayedSender {
  private readonly sender: JobSender;
  private checked: Promise<void> = Promise.resolve();
  private expiryMs = -Infinity;
  private inspectedMs = -Infinity;
  private pendingCount = 0;
  private passed: string | null = null;

  constructor(
    private readonly cluster: ClusterClient,
    calls: Calls,
    private readonly queue: string,
    private readonly warn: (message: string) => void,
    compression?: CompressionId,
  ) {
    this.sender = new JobSender(cluster, calls, delayedTopicOf(queue), { compression });
  }

  async send(job: RecordInput, due: Due, timeoutMs?: number): Promise<JobPosition> {
    if (this.cluster.clock.monotonic() >= this.expiryMs) this.checked = this.check();
    const { id, record: identified } = withNewId(job);
    const { record, level } = delayed(identified, due);
    this.pendingCount++;
    const sent = this.sender.send(record, timeoutMs, level, this.checked);
    const { partition, offset, timestamp } = await sent.finally(() => this.pendingCount--);
    // A failure is an outage or close(), which add() reports itself.
    if (timestamp >= this.inspectedMs + INSPECTION_MS) {
      void Promise.allSettled([this.warnIfOverdue(timestamp)]);
    }
    return { id, topic: delayedTopicOf(this.queue), partition, offset };
  }

  /** A worker that is too old, or may not see the topic, cannot report this itself. */
  private async warnIfOverdue(nowMs: number): Promise<void> {
    this.inspectedMs = nowMs;
    const topic = delayedTopicOf(this.queue);
    if (!await hasOverdueJobs(this.cluster, topic, nowMs - OVERDUE_MS)) return;
    this.warn(
      `No worker forwards the delayed jobs of queue ${this.queue}. Start or upgrade one, and check its permissions on ${topic}`,
    );
  }

  /** It retries an outage or a missing topic for as long as a job waits, so that each job has its own deadline. */
  private async check(): Promise<void> {
    const { cluster, queue } = this;
    this.expiryMs = Infinity;
    for (;;) {
      try {
        // This error names the topic, so a timeout can distinguish it from a slow creation.
        await cluster.withRetries(() => cluster.topic(queue));
        const setUp = () => setUpDelayedTopic(cluster, queue);
        this.passed = await checkIfChanged(cluster, queue, this.passed, setUp);
        this.expiryMs = cluster.clock.monotonic() + CHECK_VALID_MS;
        return;
      } catch (error) {
        if (isRetriableError(error) && this.pendingCount > 0) continue;
        this.expiryMs = -Infinity;
        throw error instanceof KafkaError ? withHint(error) : error;
      }
    }
  }
}
