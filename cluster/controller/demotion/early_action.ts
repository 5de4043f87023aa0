/**
 * The controller operation that acts against a broker before a timeout of Kafka's does (ADR 69). It visits
 * only the partitions that brokers have reported, so its cost follows the traffic.
 */
import type { Steps } from "../../../lib/async/steps.ts";
import type { MetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { partitionKey } from "../../../protocol/partition_key.ts";
import type { ReportedPartition } from "../../../protocol/wait_report.ts";
import type { MetadataImage, PartitionImage } from "../../image/metadata_image.ts";
import type { PartitionChangeContext } from "../../partition_change.ts";
import {
  type ControllerContext,
  type ControllerResult,
  RECORDS_PER_REQUEST_MAX,
} from "../operation.ts";
import { changeContext } from "../partition_updates.ts";

/** The partitions that one broker has reported. */
export interface Claim {
  readonly sender: number;
  readonly partitions: readonly ReportedPartition[];
}

/** A partition that has been reported in its current leader epoch. */
export interface Candidate {
  readonly name: string;
  readonly partition: PartitionImage;
  readonly context: PartitionChangeContext;
  readonly senders: number[];
}

export interface EarlyAction {
  readonly brokerId: number;
  claims(): Claim[];
  /** Returns null if the partition stays as it is. */
  change(candidate: Candidate, image: MetadataImage): MetadataRecord | null;
}

/** Whether these replicas of a partition suffice for a write with acks=all. */
export function canCommit(
  isr: readonly number[],
  { replicas }: PartitionImage,
  { minIsr }: PartitionChangeContext,
): boolean {
  return isr.length >= Math.min(minIsr, replicas.length);
}

function* findCandidates(claims: readonly Claim[], context: ControllerContext): Steps<Candidate[]> {
  const candidates = new Map<string, Candidate>();
  for (const { sender, partitions } of claims) {
    for (const { topicId, index, leaderEpoch } of partitions) {
      yield;
      const topic = context.image.topicsById.get(topicId);
      const partition = topic?.partitions[index];
      if (topic === undefined || partition?.leaderEpoch !== leaderEpoch) continue;
      const key = partitionKey(topicId, index);
      const candidate = candidates.get(key) ?? {
        name: `${topic.name}-${index}`,
        partition,
        context: changeContext(topic, index, context),
        senders: [],
      };
      candidate.senders.push(sender);
      candidates.set(key, candidate);
    }
  }
  return [...candidates.values()];
}

/** Responds with the names of the partitions that have changed. */
export function* actEarly(
  action: EarlyAction,
  context: ControllerContext,
): Steps<ControllerResult<string[]>> {
  const records: MetadataRecord[] = [];
  const names: string[] = [];
  for (const candidate of yield* findCandidates(action.claims(), context)) {
    yield;
    const record = action.change(candidate, context.image);
    if (record === null) continue;
    records.push(record);
    names.push(candidate.name);
    if (records.length === RECORDS_PER_REQUEST_MAX) break;
  }
  return { records, response: names };
}
