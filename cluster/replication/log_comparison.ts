/**
 * Who leads a partition all of whose replicas have stopped uncleanly (the unclean recovery of KIP-966). Each of
 * those that had all records may have lost some with its power, so they ask each other where their logs end, and
 * one with the longest asks the controller for the lead. See ADR 11.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/clock.ts";
import type { LogOutput } from "../../lib/log_output.ts";
import { RareWarning } from "../../lib/rare_warning.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { candidatesOf, type MetadataImage, type PartitionImage } from "../image/metadata_image.ts";
import type { Partition } from "../partition.ts";
import type { EpochEnd } from "../partition_reading.ts";
import { Backoff } from "./backoff.ts";
import type { InSyncProposal } from "./in_sync_set.ts";

/** How many partitions are compared at a time. */
const PARTITIONS_MAX = 10_000;

const MISSING = "partitions have no leader until a broker answers that may have more of their " +
  "records; start it, or go on without it by an unclean election";

export interface LogComparisonOptions {
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly brokers: Pick<PeerConnections, "ask">;
  readonly propose: (proposal: InSyncProposal) => void;
  readonly image?: () => MetadataImage;
}

/** One partition, as the controller had decided it when the others were asked. */
interface Comparison {
  readonly partition: Partition;
  readonly image: PartitionImage;
  /** Where the logs of the others end, as far as they have said it. */
  readonly ends: EpochEnd[];
}

/**
 * Whether no other log may have a committed record that this one lacks. A log without an epoch is empty, and all
 * before its end was committed and is deleted: logs that end earlier lack that, whatever their epoch.
 */
export function isLongest(own: EpochEnd, others: readonly EpochEnd[]): boolean {
  const empty = [own, ...others].filter(({ epoch }) => epoch < 0);
  const committed = Math.max(0, ...empty.map(({ endOffset }) => endOffset));
  const isLonger = ({ epoch, endOffset }: EpochEnd) =>
    endOffset >= committed && (epoch === own.epoch ? endOffset > own.endOffset : epoch > own.epoch);
  return own.endOffset >= committed && !others.some(isLonger);
}

export class LogComparison {
  /** Those that wait for it, and which this node may come to lead. */
  private readonly waiting = new Set<Partition>();
  private readonly rests: Backoff;
  private readonly warning: RareWarning;
  private isAsking = false;

  constructor(private readonly options: LogComparisonOptions) {
    const { clock, config, logger } = options;
    const restMsMax = () => config.number("replica.fetch.backoff.ms");
    this.rests = new Backoff(clock, restMsMax, () => void this.compare());
    this.warning = new RareWarning(MISSING, logger, clock);
  }

  /** Follows a decision of the controller. */
  update(partition: Partition): void {
    const { image } = partition;
    if (image === null || !candidatesOf(image).includes(this.options.nodeId)) {
      return this.forget(partition);
    }
    this.waiting.add(partition);
    this.hurry();
  }

  forget(partition: Partition): void {
    this.waiting.delete(partition);
  }

  /** Something has changed that an answer may depend on. */
  hurry(): void {
    if (this.waiting.size === 0) return;
    this.rests.stop();
    this.rests.succeed();
    this.rests.fail();
  }

  /** Goes on until each has a leader: a log that was longer may be shorter after one more power loss. */
  private async compare(): Promise<void> {
    if (this.isAsking) return;
    this.isAsking = true;
    const comparisons = this.takeNext();
    const others = new Set(comparisons.flatMap(({ image }) => candidatesOf(image)));
    others.delete(this.options.nodeId);
    await Promise.all(Array.from(others, (brokerId) => this.ask(brokerId, comparisons)));
    for (const comparison of comparisons) this.decide(comparison);
    this.isAsking = false;
    if (this.waiting.size > 0) this.rests.fail();
  }

  /** Those that are taken go to the end of the line. */
  private takeNext(): Comparison[] {
    const partitions = [...this.waiting.values().take(PARTITIONS_MAX)];
    for (const partition of partitions) {
      this.waiting.delete(partition);
      if (!partition.log.isOffline) this.waiting.add(partition);
    }
    return partitions.map((partition) => ({ partition, image: partition.image!, ends: [] }));
  }

  private async ask(brokerId: number, comparisons: readonly Comparison[]): Promise<void> {
    const { brokers, nodeId: replicaId } = this.options;
    const asked = comparisons.filter(({ image }) => candidatesOf(image).includes(brokerId));
    const byName = new Map(asked.map((each) => [each.partition.log.name, each]));
    const byTopic = Map.groupBy(asked, ({ partition }) => partition.topic);
    const topics = Array.from(byTopic, ([topic, ofTopic]) => ({
      topic,
      partitions: ofTopic.map(({ partition: { index }, image: { leaderEpoch } }) => {
        return { partition: index, currentLeaderEpoch: leaderEpoch, leaderEpoch };
      }),
    }));
    try {
      const answer = await brokers.ask(brokerId, OffsetForLeaderEpoch, { replicaId, topics });
      for (const { topic, partitions } of answer.topics) {
        for (const { partition, errorCode, leaderEpoch: epoch, endOffset } of partitions) {
          const name = `${topic}-${partition}`;
          if (errorCode === ErrorCode.NONE) byName.get(name)?.ends.push({ epoch, endOffset });
          else this.noteMissing(brokerId, name, errorName(errorCode));
        }
      }
    } catch (error) {
      this.noteMissing(brokerId, asked[0].partition.log.name, String(error));
    }
  }

  private noteMissing(broker: number, log: string, error: string): void {
    if (!this.rests.isLong || this.waiting.size === 0) return; // Nodes do not start all at once.
    this.warning.tell({ broker, log, error });
  }

  private decide({ partition, image, ends }: Comparison): void {
    const { nodeId, brokerEpoch, propose } = this.options;
    const isOpen = () => this.waiting.has(partition) && partition.image === image;
    const haveAll = ends.length === candidatesOf(image).length - 1;
    if (!isOpen() || !haveAll || !isLongest(partition.logEnd, ends)) return;
    propose({
      topicId: partition.topicId,
      partition: partition.index,
      leaderEpoch: image.leaderEpoch,
      partitionEpoch: image.partitionEpoch,
      isr: [{ brokerId: nodeId, brokerEpoch: brokerEpoch() }],
      get isOpen() {
        return isOpen();
      },
      // The metadata log tells who leads, and until then it is asked again.
      committed() {},
      refused() {},
    });
  }

  stop(): void {
    this.waiting.clear();
    this.rests.stop();
  }
}
