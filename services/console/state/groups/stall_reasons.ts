/** Explains why a group does not advance in a partition. */
import type { TopicImage } from "../../../host.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Notice } from "../../api/common.ts";
import { STALLED_SECONDS } from "../../api/groups.ts";
import type { TopicProducer } from "../../api/topics.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { describeProducers } from "../topics/producers.ts";
import type { Progress } from "./progress.ts";

/** The default of the consumer's `max.partition.fetch.bytes`. */
const PARTITION_FETCH_BYTES_DEFAULT = 1024 * 1024;

/** A busy transactional producer nearly always has an open transaction, but a younger one than this. */
const OPEN_TRANSACTION_MS_MIN = 10_000;

export interface PartitionState {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly committed: number | null;
  /** The offset at which an open transaction starts, or null if there is none. */
  readonly blockedAt: number | null;
  /** Undefined if the group has no committed offset, or no record is waiting. */
  readonly progress: Progress | undefined;
  /** Whether the group has a settled assignment that omits this partition. */
  readonly isUnassigned: boolean;
}

/** Diagnoses the partitions of one request, and describes each topic's producers at most once. */
export class StallReasons {
  private readonly producers = new Map<string, Promise<readonly TopicProducer[]>>();

  constructor(private readonly context: CallerContext) {}

  /** The timestamp of the record at `blockedAt` must be loaded. */
  async of(partition: PartitionState): Promise<Notice[]> {
    const { progress, isUnassigned } = partition;
    const problems: Notice[] = [];
    if (progress !== undefined && isUnassigned) problems.push(NO_MEMBER);
    if (this.isBlocked(partition)) problems.push(await this.openTransaction(partition));
    if (progress === undefined) return problems;
    if (progress.isStalled && problems.length === 0) problems.push(NO_PROGRESS);
    const bytes = progress.batchBytes;
    if (bytes !== null && bytes > PARTITION_FETCH_BYTES_DEFAULT) problems.push(largeBatch(bytes));
    return problems;
  }

  private isBlocked({ topic, partition, committed, blockedAt, progress }: PartitionState): boolean {
    if (blockedAt === null) return false;
    if (committed !== null) {
      if (progress === undefined || progress.next.offset < blockedAt) return false;
      // Only a read_uncommitted consumer or an offset reset gets past an open transaction.
      if (committed > blockedAt && !progress.isStalled) return false;
    }
    const { times, now } = getClusterState(this.context.serviceHost);
    const time = times.at({ topic, partition, offset: blockedAt });
    return time === null || now - time >= OPEN_TRANSACTION_MS_MIN;
  }

  /** Returns no producers if the caller may describe the topic but not read it. */
  private async describe(topic: TopicImage): Promise<readonly TopicProducer[]> {
    try {
      return (await describeProducers(this.context, topic)).producers;
    } catch (error) {
      if (error instanceof KafkaError && error.errorName === "TOPIC_AUTHORIZATION_FAILED") {
        return [];
      }
      throw error;
    }
  }

  private async openTransaction({ topic, partition }: PartitionState): Promise<Notice> {
    const producers = await this.producers.getOrInsertComputed(
      topic.name,
      () => this.describe(topic),
    );
    const [open] = producers
      .filter((each) => each.partition === partition && each.transactionStart !== null)
      .sort((a, b) => Number(a.transactionStart) - Number(b.transactionStart));
    return openTransaction(open, this.context.serviceHost.clock.now());
  }
}

function openTransaction(producer: TopicProducer | undefined, nowMs: number): Notice {
  const code = "openTransaction";
  const remedy = "Wait until the producer ends the transaction or it times out, or abort it.";
  if (producer === undefined) {
    const message = "An open transaction blocks read_committed consumers.";
    return { code, message, remedy, values: {} };
  }
  const { transactionalId, producerId, lastTimestamp } = producer;
  const whose = transactionalId ?? `producer ${producerId}`;
  const seconds = lastTimestamp === null
    ? null
    : Math.max(0, Math.round((nowMs - lastTimestamp) / 1000));
  return {
    code,
    message: `An open transaction of "${whose}" blocks read_committed consumers.` +
      (seconds === null ? "" : ` Its producer last wrote ${seconds} s ago.`),
    remedy,
    values: {
      whose,
      ...seconds !== null && { seconds },
      ...transactionalId !== null && { transactionalId },
    },
  };
}

export const NO_MEMBER: Notice = {
  code: "noMember",
  message: "This partition is not assigned to any member of the group.",
  remedy:
    "Check that the members subscribe to this topic. If the group no longer needs it, delete its offsets.",
  values: {},
};

const NO_PROGRESS: Notice = {
  code: "noProgress",
  message: "The group has consumers and records are waiting, but the committed offset has not " +
    `advanced for more than ${STALLED_SECONDS / 60} minutes.`,
  remedy: "Check the consumer's log. Restart the consumer if it hangs. If it keeps failing on a " +
    "record, skip that record.",
  values: { seconds: STALLED_SECONDS },
};

function largeBatch(bytes: number): Notice {
  return {
    code: "largeBatch",
    message: `The next record batch is ${bytes} bytes.`,
    remedy: "It exceeds the default max.partition.fetch.bytes. Make sure that the consumers have " +
      "enough memory for it.",
    values: { bytes },
  };
}
