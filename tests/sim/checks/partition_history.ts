/** The committed states of a partition, reconstructed from the metadata log. */
import { applyRecords } from "../../../cluster/image/apply.ts";
import {
  EMPTY_IMAGE,
  isActive,
  type MetadataImage,
  type PartitionImage,
  partitionOf,
} from "../../../cluster/image/metadata_image.ts";
import { decodeMetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../../protocol/records/read.ts";
import type { Broker } from "../../../server/broker.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { internalsOf } from "../core/internals.ts";

export interface PartitionState {
  readonly partition: PartitionImage;
  /** The replicas whose brokers are unfenced and not shutting down. */
  readonly active: readonly number[];
  readonly brokerEpochs: ReadonlyMap<number, number>;
}

/** Returns the state at a metadata offset and after each later batch. The log must have no snapshot. */
export function statesSince(
  broker: Broker,
  topicPartition: TopicPartition,
  offset: number,
): PartitionState[] {
  const states: PartitionState[] = [];
  let image: MetadataImage = EMPTY_IMAGE;
  for (const batch of internalsOf(broker).metadata.raft.committedBatches()) {
    if (batch.isControl) continue;
    const records = readRecords(batch).map(({ value }) => decodeMetadataRecord(value!));
    image = applyRecords(image, records, batch.lastOffset, batch.leaderEpoch).image;
    const partition = partitionOf(image, topicPartition.topic, topicPartition.partition);
    if (partition === undefined) continue;
    if (batch.lastOffset <= offset) states.length = 0;
    states.push({
      partition,
      active: partition.replicas.filter((id) => isActive(image, id)),
      brokerEpochs: new Map(Array.from(image.brokers.values(), ({ id, epoch }) => [id, epoch])),
    });
  }
  return states;
}

/** Whether the controller knows of no other replica that has all committed records. */
export function isLastReplica({ partition }: PartitionState, replica: number): boolean {
  const { isr, elr, lastKnownElr } = partition;
  return [...isr, ...elr, ...lastKnownElr].every((id) => id === replica);
}

/**
 * Whether a committed record may be lost because `corrupted` lacks it. That replica must have been the last
 * one in the ISR and ELR. The election that followed must also have had no better candidate: none of `holders`
 * was active from the time that the corrupted replica registered until the election.
 */
export function mayBeLost(
  states: readonly PartitionState[],
  corrupted: number,
  holders: readonly number[],
  leaderEpoch: number,
): boolean {
  let wasLast = false;
  let available: readonly number[] = [];
  for (const [i, state] of states.entries()) {
    const before = states[i - 1] ?? state;
    const hasRegistered = state.brokerEpochs.get(corrupted) !== before.brokerEpochs.get(corrupted);
    available = (hasRegistered ? holders : available).filter((id) => state.active.includes(id));
    const { leader, leaderEpoch: epoch } = state.partition;
    const isElection = leader >= 0 && leader !== before.partition.leader && epoch > leaderEpoch;
    if (isElection && wasLast && !holders.includes(leader) && available.length === 0) return true;
    wasLast ||= isLastReplica(state, corrupted);
  }
  return false;
}

/** Lists the distinct states, for the message of a failed simulation. */
export function describeStates(states: readonly PartitionState[]): string {
  return states
    .map(({ partition: { leader, leaderEpoch, isr, elr, lastKnownElr }, active }) =>
      `leader ${leader} in epoch ${leaderEpoch}, ISR [${isr}], ELR [${elr}], ` +
      `last known ELR [${lastKnownElr}], active [${active}]`
    )
    .filter((line, i, lines) => line !== lines[i - 1])
    .join("\n");
}
