/**
 * The cluster metadata as of one offset of the metadata log. Images are immutable. Each shares
 * unchanged data with its predecessor, so the cost of an update does not depend on the size of the
 * image (`lib/collections/versioned_map.ts`).
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { VersionedMap } from "../../lib/collections/versioned_map.ts";
import { type AccessImage, EMPTY_ACCESS_IMAGE } from "./access.ts";

export const NO_LEADER = -1;

/** A leader is RECOVERING after an unclean election until it reports that it has recovered. */
export const LeaderRecoveryState = { RECOVERED: 0, RECOVERING: 1 } as const;

export interface PartitionImage {
  readonly replicas: readonly number[];
  /** The log directory ID of each replica, in the order of `replicas`. */
  readonly directories: readonly string[];
  readonly isr: readonly number[];
  readonly removingReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  /** `NO_LEADER` if the partition has no leader. */
  readonly leader: number;
  readonly leaderRecoveryState: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  /** Eligible leader replicas (KIP-966). */
  readonly elr: readonly number[];
  /**
   * While the ISR is below the minimum, the replicas that left the ISR or ELR because of an unclean
   * shutdown. If there are none and the partition is leaderless, this holds the last leader, as in
   * Kafka.
   */
  readonly lastKnownElr: readonly number[];
}

/**
 * The replicas that compare logs to nominate a leader, because no replica is known to have all
 * committed records (ADR 11). A partition's only replica is elected without a comparison.
 */
export function recoveryCandidates(partition: PartitionImage): readonly number[] {
  const { isr, elr, lastKnownElr, replicas } = partition;
  return isr.length === 0 && elr.length === 0 && replicas.length > 1 ? lastKnownElr : [];
}

/** Whether a replica on another broker has, or may have, all committed records. */
export function hasOtherCompleteReplica(
  { isr, elr, lastKnownElr }: PartitionImage,
  nodeId: number,
): boolean {
  return [...isr, ...elr, ...lastKnownElr].some((replica) => replica !== nodeId);
}

export interface TopicImage {
  readonly id: string;
  readonly name: string;
  /** Indexed by partition ID. */
  readonly partitions: readonly PartitionImage[];
}

/** A node's advertised listener. */
export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** Kafka's `SecurityProtocol` id: 0 is PLAINTEXT. */
  readonly securityProtocol: number;
}

/** The levels of a feature that a node supports. */
export interface FeatureRange {
  readonly name: string;
  readonly min: number;
  readonly max: number;
}

export interface BrokerImage {
  readonly id: number;
  readonly epoch: number;
  readonly incarnationId: string;
  readonly endpoints: readonly Endpoint[];
  readonly features: readonly FeatureRange[];
  readonly rack: string | null;
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
  /** IDs of its online log directories. */
  readonly directories: readonly string[];
  /**
   * Directories that accept no new replicas (KIP-1066), or null if the broker has not reported them
   * yet.
   */
  readonly cordonedDirectories: readonly string[] | null;
}

export interface ControllerImage {
  readonly id: number;
  readonly incarnationId: string;
  readonly endpoints: readonly Endpoint[];
  readonly features: readonly FeatureRange[];
}

/** The kinds of resources that have configs (`ConfigResource.Type`). */
export const ConfigResourceType = {
  UNKNOWN: 0,
  TOPIC: 2,
  BROKER: 4,
  BROKER_LOGGER: 8,
  CLIENT_METRICS: 16,
  GROUP: 32,
} as const;

export type ConfigsOfResource = ReadonlyMap<string, string>;

export interface MetadataImage extends AccessImage {
  /** Offset and epoch of the last applied record, or -1 for the empty image. */
  readonly offset: number;
  readonly epoch: number;
  /** Finalized feature levels by name. Features at level 0 are omitted. */
  readonly features: ReadonlyMap<string, number>;
  readonly brokers: ReadonlyMap<number, BrokerImage>;
  readonly controllers: ReadonlyMap<number, ControllerImage>;
  readonly topicsByName: ReadonlyMap<string, TopicImage>;
  readonly topicsById: ReadonlyMap<string, TopicImage>;
  /** Keyed by `configResourceKey`. */
  readonly configs: ReadonlyMap<string, ConfigsOfResource>;
  /** The first unallocated producer ID. */
  readonly nextProducerId: number;
}

export const EMPTY_IMAGE: MetadataImage = {
  ...EMPTY_ACCESS_IMAGE,
  offset: -1,
  epoch: -1,
  features: new Map(),
  brokers: new Map(),
  controllers: new Map(),
  topicsByName: VersionedMap.empty(),
  topicsById: VersionedMap.empty(),
  configs: VersionedMap.empty(),
  nextProducerId: 0,
};

/** Returns a resource's key in `MetadataImage.configs`. */
export function configResourceKey(type: number, name: string): string {
  return `${type}/${name}`;
}

/** The inverse of `configResourceKey`. */
export function configResourceOf(key: string): { type: number; name: string } {
  const end = key.indexOf("/");
  return { type: Number(key.slice(0, end)), name: key.slice(end + 1) };
}

const NO_CONFIGS: ConfigsOfResource = new Map();

/** Returns the dynamic configs of a resource. */
export function configsOf(image: MetadataImage, type: number, name: string): ConfigsOfResource {
  return image.configs.get(configResourceKey(type, name)) ?? NO_CONFIGS;
}

/**
 * Whether a broker is registered, unfenced and not in controlled shutdown, as required of leaders
 * and ISR members.
 */
export function isActive(image: MetadataImage, brokerId: number): boolean {
  const broker = image.brokers.get(brokerId);
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
}

/** Matches any broker epoch. */
const ANY_BROKER_EPOCH = -1;

/**
 * Whether a broker may join the ISR: it must be active (KIP-841) and registered with this epoch
 * (KIP-903). An epoch of -1 matches any registration.
 */
export function isEligibleForIsr(
  image: MetadataImage,
  brokerId: number,
  brokerEpoch: number,
): boolean {
  return isActive(image, brokerId) &&
    (brokerEpoch === ANY_BROKER_EPOCH || image.brokers.get(brokerId)!.epoch === brokerEpoch);
}

export function partitionOf(
  image: MetadataImage,
  topic: string,
  partition: number,
): PartitionImage | undefined {
  return image.topicsByName.get(topic)?.partitions[partition];
}

/** Returns the name of the topic with this ID, or undefined if the ID is unknown or zero. */
export function topicNameOf(image: MetadataImage, topicId: string): string | undefined {
  return topicId === ZERO_UUID ? undefined : image.topicsById.get(topicId)?.name;
}
