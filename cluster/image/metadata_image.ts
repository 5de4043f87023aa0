/**
 * The cluster's metadata at one offset of the metadata log: what the records up to there come to.
 * Immutable; the next image shares with it whatever did not change, and costs no more for all that it
 * holds (`lib/collections/versioned_map.ts`).
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { VersionedMap } from "../../lib/collections/versioned_map.ts";
import { type AccessImage, EMPTY_ACCESS_IMAGE } from "./access.ts";

export const NO_LEADER = -1;

/** Whether a leader was elected from outside the in-sync set and has yet to recover. */
export const LeaderRecoveryState = { RECOVERED: 0, RECOVERING: 1 } as const;

export interface PartitionImage {
  readonly replicas: readonly number[];
  /** The log directory of each replica, by directory id. */
  readonly directories: readonly string[];
  readonly isr: readonly number[];
  readonly removingReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  /** -1 where there is none. */
  readonly leader: number;
  readonly leaderRecoveryState: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  /** Eligible leader replicas (KIP-966). */
  readonly elr: readonly number[];
  /**
   * Who would be in sync or eligible but for an unclean stop, as long as too few are in sync. Without any such, a
   * partition without a leader names its last one here, as in Kafka.
   */
  readonly lastKnownElr: readonly number[];
}

/**
 * The replicas that compare logs to nominate a leader, because no replica is known to have all
 * committed records (ADR 11). A partition's only replica is elected without a comparison.
 */
export function candidatesOf(partition: PartitionImage): readonly number[] {
  const { isr, elr, lastKnownElr, replicas } = partition;
  return isr.length === 0 && elr.length === 0 && replicas.length > 1 ? lastKnownElr : [];
}

/** Whether another replica than this one has, or may have, all that is committed. */
export function hasOtherCopy({ isr, elr, lastKnownElr }: PartitionImage, nodeId: number): boolean {
  return [...isr, ...elr, ...lastKnownElr].some((replica) => replica !== nodeId);
}

export interface TopicImage {
  readonly id: string;
  readonly name: string;
  /** By partition number. */
  readonly partitions: readonly PartitionImage[];
}

/** An address under which a node is reached. */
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
  /** Ids of its log directories. */
  readonly directories: readonly string[];
  /** Those of them that get no new replicas (KIP-1066); null where the broker has not said yet. */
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
  /** Offset and epoch of the last record that is in the image; -1 for none. */
  readonly offset: number;
  readonly epoch: number;
  /** Finalised feature levels by name; a level of 0 is absent. */
  readonly features: ReadonlyMap<string, number>;
  readonly brokers: ReadonlyMap<number, BrokerImage>;
  readonly controllers: ReadonlyMap<number, ControllerImage>;
  readonly topicsByName: ReadonlyMap<string, TopicImage>;
  readonly topicsById: ReadonlyMap<string, TopicImage>;
  /** By `configResourceKey`. */
  readonly configs: ReadonlyMap<string, ConfigsOfResource>;
  /** The first producer id that is not handed out yet. */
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

/** The key of a resource's configs in an image. */
export function configResourceKey(type: number, name: string): string {
  return `${type}/${name}`;
}

/** The resource that has its configs under a key. */
export function configResourceOf(key: string): { type: number; name: string } {
  const end = key.indexOf("/");
  return { type: Number(key.slice(0, end)), name: key.slice(end + 1) };
}

const NO_CONFIGS: ConfigsOfResource = new Map();

/** The configs of a resource that were set at run time. */
export function configsOf(image: MetadataImage, type: number, name: string): ConfigsOfResource {
  return image.configs.get(configResourceKey(type, name)) ?? NO_CONFIGS;
}

/** Whether a broker may lead and be in sync: registered, not fenced, not shutting down. */
export function isActive(image: MetadataImage, brokerId: number): boolean {
  const broker = image.brokers.get(brokerId);
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
}

/** An epoch of a broker's registration that stands for any. */
const ANY_BROKER_EPOCH = -1;

/**
 * Whether this registration of a broker may be in sync: it is neither fenced nor shutting down (KIP-841), nor has
 * another taken its place (KIP-903). An epoch of -1 is any.
 */
export function mayBeInSync(image: MetadataImage, brokerId: number, brokerEpoch: number): boolean {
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

/** The name of the topic with this id, or undefined; the zero id has none. */
export function topicNameOf(image: MetadataImage, topicId: string): string | undefined {
  return topicId === ZERO_UUID ? undefined : image.topicsById.get(topicId)?.name;
}
