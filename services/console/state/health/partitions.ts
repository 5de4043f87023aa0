/** The replication state of partitions, from the metadata and from which brokers respond now. */
import type { PartitionImage, TopicImage } from "../../../host.ts";
import { SCHEMAS_TOPIC } from "../../../../config/internal_topics.ts";
import type { Steps } from "../../../../lib/async/steps.ts";
import type { ClusterPartition, PartitionState } from "../../api/brokers.ts";
import type { Node } from "../../api/cluster.ts";
import { isUnavailable, type Liveness } from "../availability.ts";
import { holdsInternalState } from "../topics/internal_state.ts";

/** A dead broker stays in the ISR until it is fenced, which never happens without a quorum. */
function outOfSyncReplicas(
  { replicas, isr, addingReplicas }: PartitionImage,
  { responding }: Liveness,
): number[] {
  return replicas.filter((id) =>
    !addingReplicas.includes(id) && !(isr.includes(id) && responding.has(id))
  );
}

const isReassigning = ({ addingReplicas, removingReplicas }: PartitionImage): boolean =>
  addingReplicas.length + removingReplicas.length > 0;

function stateOf(image: PartitionImage, outOfSync: readonly number[]): PartitionState {
  if (outOfSync.length > 0) return "underReplicated";
  if (isReassigning(image)) return "reassigning";
  return image.leader === image.replicas[0] ? "healthy" : "notPreferredLeader";
}

export function describePartition(
  liveness: Liveness,
  topic: TopicImage,
  partition: number,
): ClusterPartition {
  const image = topic.partitions[partition];
  const outOfSync = outOfSyncReplicas(image, liveness);
  const state = isUnavailable(liveness, topic, partition)
    ? "unavailable"
    : stateOf(image, outOfSync);
  const leader = state === "unavailable" ? null : image.leader;
  return { topic: topic.name, partition, state, leader, replicas: [...image.replicas], outOfSync };
}

export interface PartitionFilter {
  readonly canDescribe: (topic: string) => boolean;
  readonly states?: readonly PartitionState[];
  readonly brokers?: readonly number[];
}

export function* matchingPartitions(
  topics: Iterable<TopicImage>,
  liveness: Liveness,
  { canDescribe, states, brokers }: PartitionFilter,
): Steps<ClusterPartition[]> {
  const found: ClusterPartition[] = [];
  for (const topic of topics) {
    yield;
    if (!canDescribe(topic.name)) continue;
    for (const [index, { replicas }] of topic.partitions.entries()) {
      if (brokers !== undefined && !replicas.some((id) => brokers.includes(id))) continue;
      const partition = describePartition(liveness, topic, index);
      if (states === undefined || states.includes(partition.state)) found.push(partition);
    }
  }
  return found;
}

export const NO_REPLICAS = {
  partitionsLed: 0,
  replicas: 0,
  preferredLeaders: 0,
  electableLeaders: 0,
  unavailableLeaders: 0,
  outOfSyncReplicas: 0,
} satisfies Partial<Node>;

type ReplicaCounts = typeof NO_REPLICAS;

export interface Affected {
  unavailable: number;
  underReplicated: number;
}

export class PartitionTotals {
  /** These cover the topics that the caller may describe, like the list of partitions. */
  topics = 0;
  partitions = 0;
  internalPartitions = 0;
  schemasPartitions = 0;
  /** Partitions that have a replica on a broker that is down, and those that have none. */
  readonly byOutage: Affected = { unavailable: 0, underReplicated: 0 };
  readonly byOtherCause: Affected = { unavailable: 0, underReplicated: 0 };
  /** The out-of-sync brokers of `byOtherCause.underReplicated`. */
  readonly lagging = new Set<number>();

  /** These cover all topics. The first two are from the metadata alone. */
  withoutLeader = 0;
  withSmallerIsr = 0;
  reassigning = 0;
  readonly byBroker = new Map<number, ReplicaCounts>();

  constructor(private readonly liveness: Liveness) {}

  add(topic: TopicImage, isVisible: boolean): void {
    for (const [index, image] of topic.partitions.entries()) {
      const partition = describePartition(this.liveness, topic, index);
      this.addReplicas(image, partition);
      if (isVisible) this.addAffected(partition);
    }
    if (!isVisible) return;
    if (topic.name === SCHEMAS_TOPIC) this.schemasPartitions = topic.partitions.length;
    if (holdsInternalState(topic.name)) this.internalPartitions += topic.partitions.length;
    else {
      this.topics++;
      this.partitions += topic.partitions.length;
    }
  }

  private countsOf(id: number): ReplicaCounts {
    let counts = this.byBroker.get(id);
    if (counts === undefined) this.byBroker.set(id, counts = { ...NO_REPLICAS });
    return counts;
  }

  private addReplicas(image: PartitionImage, { state, outOfSync }: ClusterPartition): void {
    const { leader, replicas, isr } = image;
    if (leader < 0) this.withoutLeader++;
    else this.countsOf(leader).partitionsLed++;
    if (leader >= 0 && state === "unavailable") this.countsOf(leader).unavailableLeaders++;
    if (isr.length < replicas.length) this.withSmallerIsr++;
    if (isReassigning(image)) this.reassigning++;
    for (const id of replicas) this.countsOf(id).replicas++;
    for (const id of outOfSync) this.countsOf(id).outOfSyncReplicas++;
    const [preferred] = replicas;
    const counts = this.countsOf(preferred);
    counts.preferredLeaders++;
    const isElectable = state !== "unavailable" && !outOfSync.includes(preferred);
    if (leader !== preferred && isElectable && !isReassigning(image)) {
      counts.electableLeaders++;
    }
  }

  private addAffected({ state, outOfSync }: ClusterPartition): void {
    if (state !== "unavailable" && state !== "underReplicated") return;
    const isByOutage = outOfSync.some((id) => this.liveness.down.includes(id));
    (isByOutage ? this.byOutage : this.byOtherCause)[state]++;
    if (isByOutage || state !== "underReplicated") return;
    for (const id of outOfSync) this.lagging.add(id);
  }
}

export function* countPartitions(
  topics: Iterable<TopicImage>,
  liveness: Liveness,
  canDescribe: (topic: string) => boolean,
): Steps<PartitionTotals> {
  const totals = new PartitionTotals(liveness);
  for (const topic of topics) {
    yield;
    totals.add(topic, canDescribe(topic.name));
  }
  return totals;
}
