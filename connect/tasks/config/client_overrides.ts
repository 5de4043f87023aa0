/**
 * The `producer.override.*`, `consumer.override.*` and `admin.override.*` keys (KIP-458). Only tuning keys are
 * allowed, so a connector cannot choose another cluster, principal, group or transactional ID.
 */
import { Compression, type CompressionId } from "../../../protocol/records/compression/codecs.ts";
import {
  checkConfig,
  type ConfigDef,
  type ConfigProblem,
  key,
  type Parsed,
  type RawConfig,
} from "../../config/config_def.ts";

export const PRODUCER_OVERRIDES = {
  "producer.override.compression.type": key.oneOf(["none", "gzip", "snappy", "lz4", "zstd"], {
    default: "none",
    doc: "The compression codec for the records and dead letters that a task writes.",
  }),
  "producer.override.max.request.size": key.int({
    default: "33554432",
    min: 1,
    doc:
      "The maximum size of a source record, in bytes. The topic's `max.message.bytes` applies too.",
  }),
  "producer.override.delivery.timeout.ms": key.int({
    default: "120000",
    min: 0,
    doc: "How long a failed write is retried before the task restarts, in milliseconds.",
  }),
  "producer.override.transaction.timeout.ms": key.int({
    default: "60000",
    min: 1,
    doc: "The time after which the broker aborts a source task's transaction, in milliseconds.",
  }),
} satisfies ConfigDef;

export function compressionOf(overrides: Parsed<typeof PRODUCER_OVERRIDES>): CompressionId {
  const name = overrides["producer.override.compression.type"];
  return Compression[name.toUpperCase() as Uppercase<typeof name>];
}

export const CONSUMER_OVERRIDES = {
  "consumer.override.auto.offset.reset": key.oneOf(["earliest", "latest", "none"], {
    default: "earliest",
    doc: "Where a sink starts if a partition has no valid committed offset.",
  }),
  "consumer.override.isolation.level": key.oneOf(["read_committed", "read_uncommitted"], {
    default: "read_committed",
    doc: "Whether a sink skips the records of aborted transactions and waits for open ones.",
  }),
  "consumer.override.max.poll.records": key.int({
    default: "2000",
    min: 1,
    doc: "The maximum number of records that a sink receives in one call.",
  }),
  "consumer.override.metadata.max.age.ms": key.long({
    default: "5000",
    min: 0,
    doc: "How often `topics.regex` is matched against the cluster's topics, in milliseconds.",
  }),
} satisfies ConfigDef;

const OVERRIDES: ConfigDef = { ...PRODUCER_OVERRIDES, ...CONSUMER_OVERRIDES };

const NETWORK_KEYS = [
  "client.id",
  "client.rack",
  "connections.max.idle.ms",
  "default.api.timeout.ms",
  "metadata.max.age.ms",
  "receive.buffer.bytes",
  "reconnect.backoff.max.ms",
  "reconnect.backoff.ms",
  "request.timeout.ms",
  "retries",
  "retry.backoff.max.ms",
  "retry.backoff.ms",
  "send.buffer.bytes",
  "socket.connection.setup.timeout.max.ms",
  "socket.connection.setup.timeout.ms",
];

/** Tuning keys of the Java clients that have no effect here and do not change the data. */
const IGNORED_KEYS: Readonly<Record<string, readonly string[]>> = {
  producer: [
    ...NETWORK_KEYS,
    "acks",
    "batch.size",
    "buffer.memory",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "enable.idempotence",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "metadata.max.idle.ms",
  ],
  consumer: [
    ...NETWORK_KEYS,
    "check.crcs",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "group.protocol",
    "heartbeat.interval.ms",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "partition.assignment.strategy",
    "session.timeout.ms",
  ],
  admin: NETWORK_KEYS,
};

const OVERRIDE = /^(producer|consumer|admin)\.override\.(.*)$/s;

/** The messages omit the values, which may be credentials. */
export function checkOverrides(config: RawConfig): ConfigProblem[] {
  const problems = checkConfig(OVERRIDES, config);
  for (const name of Object.keys(config)) {
    const [, client, setting] = OVERRIDE.exec(name) ?? [];
    if (client === undefined || Object.hasOwn(OVERRIDES, name)) continue;
    if (IGNORED_KEYS[client].includes(setting)) continue;
    const message = `The '${setting}' setting of the ${client} cannot be overridden. Remove ` +
      `${name}: a connector always uses this cluster, with the principal that configured it.`;
    problems.push({ key: name, severity: "error", message });
  }
  return problems;
}
