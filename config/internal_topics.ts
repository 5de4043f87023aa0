/**
 * The topics in which the cluster stores its own state. Creation, config changes, the logs, repair,
 * backups and `/health` all follow this table, so a new internal topic needs only an entry (ADR 22).
 */
import type { BrokerConfig, ConfigValues } from "./broker_config.ts";
import { listOf } from "./parse.ts";
import { TopicConfig } from "./topic/topic_config.ts";

export const GROUP_METADATA_TOPIC = "__consumer_offsets";
export const TRANSACTION_STATE_TOPIC = "__transaction_state";
export const SHARE_GROUP_STATE_TOPIC = "__share_group_state";
export const SCHEMAS_TOPIC = "_schemas";

/** "schema" in ASCII. Every registry writes with this ID, and continues the sequence that it finds in the log. */
export const REGISTRY_PRODUCER_ID = 0x736368656d61;

/** A Java Connect cluster chooses its own topic names, so these have a prefix that it would not use. */
export const CONNECT_CONFIGS_TOPIC = "__takhin_connect_configs";
export const CONNECT_OFFSETS_TOPIC = "__takhin_connect_offsets";
export const CONNECT_STATUS_TOPIC = "__takhin_connect_status";
export const CONNECT_TOPICS: readonly string[] = [
  CONNECT_CONFIGS_TOPIC,
  CONNECT_OFFSETS_TOPIC,
  CONNECT_STATUS_TOPIC,
];

/** A task runs on the leader of its status partition, so this limits the brokers that run tasks. */
export const CONNECT_STATUS_PARTITIONS = 25;

/** Only closed segments are compacted, and a source task reads all offsets when it starts. */
const CONNECT_SEGMENT_BYTES = 4 * 1024 * 1024;

export const CONNECT_TRANSACTIONAL_ID_PREFIX = "__takhin_connect-";

/** The transactional ID of a source task. */
export function connectTransactionalId(connector: string, task: number): string {
  return `${CONNECT_TRANSACTIONAL_ID_PREFIX}${connector}-${task}`;
}

export const CLEANUP_POLICY = "cleanup.policy";
export const PROTECT_INTERNAL_TOPICS = "takhin.internal.topics.protect";
export const FIRST_SCHEMA_ID = "takhin.schemas.first.id";

type Configs = Readonly<Record<string, string>>;

/** How a topic survives the loss of all disks. */
export interface Backup {
  /**
   * When brokers with tiered storage copy the topic to the object store: `ifEncrypted` requires an
   * encryption key, and `ifTiered` requires `remote.storage.enable`, which no other internal topic accepts.
   */
  readonly store: "always" | "ifEncrypted" | "ifTiered" | "never";
  /** Set if brokers with a key encrypt the copy, even if the local records are not encrypted. */
  readonly isSensitive?: true;
  /** Set if changes are rare, and are uploaded without waiting for more. */
  readonly isUrgent?: true;
  /** The snapshot commands report a `needed` topic that they omit. */
  readonly snapshot: "needed" | "optional";
  /** What a cluster lacks if it is restored without the topic, as a plural noun. */
  readonly contents: string;
}

export interface InternalTopic {
  /** For a topic that the operator names, the broker config that holds the name. */
  readonly name: string | { readonly key: "takhin.audit.topic" };
  /** Kafka's `Topic.isInternal`: clients cannot write to it, and its admin requests behave as in Kafka. */
  readonly isCoordinatorTopic: boolean;
  /** The required `cleanup.policy`. The other policy would delete records that are still needed. */
  readonly cleanupPolicy: "compact" | "delete";
  readonly backup: Backup;
  /** What happens if the topic or its records are deleted, as a clause. */
  readonly ifDeleted: string;
  /** Set if the topic works only with its default number of partitions. */
  readonly hasFixedPartitions?: true;
  /** Set if the topic's reader needs every record, in one partition. */
  readonly completeLog?: {
    /** The topic config with which the operator accepts that records may be missing. */
    readonly overrideKey: typeof FIRST_SCHEMA_ID;
    readonly consequence: string;
    readonly remedy: string;
  };
  /** The settings for creating the topic if the request does not specify them. */
  defaults(config: BrokerConfig): {
    readonly partitions: number;
    readonly replicationFactor: number;
    /** Only for automatic creation, because they may not suit a client's own replication factor. */
    readonly configs?: Configs;
  };
}

export const SCHEMAS = {
  name: SCHEMAS_TOPIC,
  ifDeleted: "the schema registry loses all schemas, and records that use them cannot be decoded",
  isCoordinatorTopic: false,
  cleanupPolicy: "compact",
  backup: { store: "always", isUrgent: true, snapshot: "needed", contents: "schemas" },
  hasFixedPartitions: true,
  completeLog: {
    overrideKey: FIRST_SCHEMA_ID,
    consequence: "The schema registry assigns no new IDs, because they may already be in use.",
    remedy: "Choose a number N above every schema ID ever used, and run " +
      `"takhin topic alter ${SCHEMAS_TOPIC} --config ${FIRST_SCHEMA_ID}=N".`,
  },
  defaults: (config) => ({
    partitions: 1,
    replicationFactor: config.number("offsets.topic.replication.factor"),
  }),
} as const satisfies InternalTopic;

export const AUDIT = {
  name: { key: "takhin.audit.topic" },
  ifDeleted: "the audit log loses its events",
  isCoordinatorTopic: false,
  // Audit events have no keys, so a compacted topic rejects new ones and discards stored ones.
  cleanupPolicy: "delete",
  // The topic can be large and has user names and addresses, so the operator decides.
  backup: { store: "ifTiered", snapshot: "needed", contents: "audit events" },
  defaults: (config) => ({
    partitions: 1,
    replicationFactor: Math.max(
      config.number("default.replication.factor"),
      config.number("offsets.topic.replication.factor"),
    ),
  }),
} as const satisfies InternalTopic;

export function hasEncryptionKeys(config: BrokerConfig): boolean {
  return Boolean(
    config.text("takhin.encryption.keys.file") || config.text("takhin.encryption.keys"),
  );
}

/** Configs contain passwords, and traces and source offsets may quote data, so all are encrypted if possible. */
function connectTopic(
  name: string,
  partitions: number,
  backup: Backup,
  ifDeleted: string,
): InternalTopic {
  return {
    name,
    ifDeleted,
    backup: { ...backup, isSensitive: true },
    isCoordinatorTopic: false,
    cleanupPolicy: "compact",
    hasFixedPartitions: true,
    defaults: (config) => ({
      partitions,
      replicationFactor: config.number("offsets.topic.replication.factor"),
      configs: {
        "unclean.leader.election.enable": "false",
        "compression.type": "producer",
        "segment.bytes": String(CONNECT_SEGMENT_BYTES),
        ...hasEncryptionKeys(config) && { "takhin.encryption": "true" },
      },
    }),
  };
}

/** If the operator chooses a name that is reserved, the earlier entry applies. */
const INTERNAL_TOPICS: readonly InternalTopic[] = [
  {
    name: GROUP_METADATA_TOPIC,
    ifDeleted: "all groups lose their committed offsets, so consumers skip or repeat records",
    backup: { store: "always", snapshot: "needed", contents: "committed offsets" },
    isCoordinatorTopic: true,
    cleanupPolicy: "compact",
    defaults: (config) => ({
      partitions: config.number("offsets.topic.num.partitions"),
      replicationFactor: config.number("offsets.topic.replication.factor"),
      configs: {
        "compression.type": "producer",
        "segment.bytes": config.canonicalText("offsets.topic.segment.bytes")!,
      },
    }),
  },
  {
    name: TRANSACTION_STATE_TOPIC,
    ifDeleted: "open transactions never complete, which blocks read_committed consumers",
    // A restore leaves no transaction open, and producers register again.
    backup: { store: "never", snapshot: "optional", contents: "transactional IDs" },
    isCoordinatorTopic: true,
    cleanupPolicy: "compact",
    defaults: (config) => ({
      partitions: config.number("transaction.state.log.num.partitions"),
      replicationFactor: config.number("transaction.state.log.replication.factor"),
      configs: {
        "unclean.leader.election.enable": "false",
        "compression.type": "uncompressed",
        "min.insync.replicas": config.canonicalText("transaction.state.log.min.isr")!,
        "segment.bytes": config.canonicalText("transaction.state.log.segment.bytes")!,
      },
    }),
  },
  {
    name: SHARE_GROUP_STATE_TOPIC,
    ifDeleted: "all share groups lose their acknowledgments, so they skip or repeat records",
    backup: { store: "always", snapshot: "needed", contents: "acknowledgments of share groups" },
    isCoordinatorTopic: true,
    cleanupPolicy: "delete",
    defaults: (config) => ({
      partitions: config.number("share.coordinator.state.topic.num.partitions"),
      replicationFactor: config.number("share.coordinator.state.topic.replication.factor"),
      configs: {
        "compression.type": "producer",
        "segment.bytes": config.canonicalText("share.coordinator.state.topic.segment.bytes")!,
        "min.insync.replicas": config.canonicalText("share.coordinator.state.topic.min.isr")!,
        "retention.ms": "-1",
      },
    }),
  },
  SCHEMAS,
  connectTopic(CONNECT_CONFIGS_TOPIC, 1, {
    store: "ifEncrypted",
    isUrgent: true,
    snapshot: "needed",
    contents: "connectors",
  }, "all connectors and their configs are lost"),
  connectTopic(CONNECT_OFFSETS_TOPIC, 1, {
    store: "always",
    snapshot: "needed",
    contents: "offsets of source connectors",
  }, "all source connectors lose their offsets, so they skip or repeat records"),
  // Tasks report their status again when they start.
  connectTopic(CONNECT_STATUS_TOPIC, CONNECT_STATUS_PARTITIONS, {
    store: "never",
    snapshot: "optional",
    contents: "connector statuses",
  }, "all connector tasks are interrupted, and their statuses are lost"),
  AUDIT,
];

const COORDINATOR_TOPICS: ReadonlySet<unknown> = new Set(
  INTERNAL_TOPICS.filter((topic) => topic.isCoordinatorTopic).map(({ name }) => name),
);

export function isCoordinatorTopic(name: string): boolean {
  return COORDINATOR_TOPICS.has(name);
}

/**
 * The `isInternal` flag of a topic's metadata, by which clients omit it from lists and pattern
 * subscriptions. A subscription that matched one of Connect's topics would fail on reading it.
 */
export function isFlaggedInternal(name: string): boolean {
  return isCoordinatorTopic(name) || CONNECT_TOPICS.includes(name);
}

function nameOf({ name }: InternalTopic, config: BrokerConfig): string {
  return typeof name === "string" ? name : config.string(name.key);
}

export function findInternalTopic(name: string, config: BrokerConfig): InternalTopic | undefined {
  return name === "" ? undefined : INTERNAL_TOPICS.find((topic) => nameOf(topic, config) === name);
}

/** Like `findInternalTopic`, for a client, which may not know the name of the audit topic. */
function findByName(name: string, auditTopic: string): InternalTopic | undefined {
  return INTERNAL_TOPICS.find((topic) => topic.name === name) ??
    (name !== "" && name === auditTopic ? AUDIT : undefined);
}

/** Whether a topic is shown as internal. `isFlaggedInternal` covers only some of these. */
export function isSystemTopic(name: string, auditTopic = ""): boolean {
  return findByName(name, auditTopic) !== undefined;
}

/** States the consequence of deleting an internal topic. Returns null for any other topic. */
export function deletionWarning(name: string, auditTopic = ""): string | null {
  const topic = findByName(name, auditTopic);
  if (topic === undefined) return null;
  return `${name} is an internal topic. If its records are deleted, ${topic.ifDeleted}.`;
}

export const LIFT_PROTECTION = "To allow this, first run " +
  `"takhin broker alter --cluster --config ${PROTECT_INTERNAL_TOPICS}=false".`;

/** Why a topic and its records must not be deleted, or null if they may be (ADR 53). */
export function protectionReason(name: string, config: BrokerConfig): string | null {
  if (!config.boolean(PROTECT_INTERNAL_TOPICS)) return null;
  const warning = deletionWarning(name, config.string(AUDIT.name.key));
  return warning && `${warning} ${LIFT_PROTECTION}`;
}

/** The names of the internal topics that this node knows of, whether or not they exist. */
export function internalTopicNames(config: BrokerConfig): string[] {
  const names = new Set(INTERNAL_TOPICS.map((topic) => nameOf(topic, config)));
  return [...names].filter((name) => name !== "");
}

/** An empty policy deletes nothing, so it can replace `delete`. Other registries insist on `compact`. */
export function isSafePolicy({ cleanupPolicy }: InternalTopic, value: string): boolean {
  const policies = listOf(value).filter((policy) => policy !== "");
  return policies.every((policy) => policy === cleanupPolicy) &&
    (policies.length > 0 || cleanupPolicy === "delete");
}

export interface ConfigRepair {
  /** The topic-level configs to set. */
  readonly configs: Configs;
  /** The effective policy if it is unsafe; null if it is safe but inherited from the broker. */
  readonly unsafePolicy: string | null;
}

/** The change that a topic with these topic-level configs needs, or null if it needs none. */
export function configRepairOf(
  topic: InternalTopic,
  overrides: ConfigValues,
  config: BrokerConfig,
): ConfigRepair | null {
  const policies = new TopicConfig(overrides, config).list(CLEANUP_POLICY);
  const policy = policies.join(",");
  if (isSafePolicy(topic, policy)) {
    if (overrides.has(CLEANUP_POLICY)) return null;
    return { configs: { [CLEANUP_POLICY]: policy }, unsafePolicy: null };
  }
  // A repair must not subject records to retention limits that did not apply to them before.
  const enablesRetention = topic.cleanupPolicy === "delete" && !policies.includes("delete");
  const limits: Configs = enablesRetention ? { "retention.ms": "-1", "retention.bytes": "-1" } : {};
  return { configs: { [CLEANUP_POLICY]: topic.cleanupPolicy, ...limits }, unsafePolicy: policy };
}

/** Why the reader of a topic with `completeLog` may miss records, or null if it cannot. */
export function incompleteLogReason(partitions: number, logStartOffset: number): string | null {
  if (logStartOffset > 0) return `has lost its records before offset ${logStartOffset}`;
  return partitions > 1 ? `has ${partitions} partitions, but only the first is read` : null;
}
