/**
 * IncrementalAlterConfigs (44) with `validateOnly`: handpicked and random combinations of
 * interdependent configs, with and without existing overrides.
 */
import { KAFKA_TOPIC_CONFIGS } from "../../../../config/topic/topic_configs.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { ConfigSource } from "../../../../config/broker_config.ts";
import { ALL_NODES, NODE, untilSource } from "../dynamic_configs.ts";
import { SHARED_BROKER_CONFIGS } from "../shared_configs.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";

const TOPIC = 2;
const BROKER = 4;

const SET = 0;
const DELETE = 1;

const TOPIC_NAME = "pairs-topic";

const SEED = 4242;
const RANDOM_SETS = 400;
/** Maximum number of configs in a random combination. */
const RANDOM_KEYS_MAX = 4;

const MAX_LONG = "9223372036854775807";

type Configs = Readonly<Record<string, string>>;

const TOPIC_PAIRS: readonly Configs[] = [
  { "min.compaction.lag.ms": "10", "max.compaction.lag.ms": "9" },
  { "min.compaction.lag.ms": "10", "max.compaction.lag.ms": "10" },
  { "min.compaction.lag.ms": MAX_LONG },
  { "max.compaction.lag.ms": "1", "min.compaction.lag.ms": "0" },
  { "retention.ms": "10", "local.retention.ms": "11" },
  { "retention.ms": "10", "local.retention.ms": "-1" },
  { "retention.bytes": "10", "local.retention.bytes": "11" },
  { "retention.bytes": "10", "local.retention.bytes": "-1" },
  { "retention.ms": "-1", "local.retention.ms": "10" },
  { "remote.storage.enable": "true", "cleanup.policy": "compact" },
  { "remote.storage.enable": "true", "local.retention.ms": "-1" },
  { "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" },
  { "remote.log.copy.disable": "true", "local.retention.ms": "5" },
  { "segment.bytes": "1048576", "max.message.bytes": "2000000" },
  { "segment.bytes": "1048576", "internal.segment.bytes": "10" },
  { "internal.segment.bytes": "-1" },
  { "segment.ms": "10", "segment.jitter.ms": "11" },
  { "segment.index.bytes": "4", "index.interval.bytes": "0" },
  { "cleanup.policy": "", "retention.ms": "5" },
  { "cleanup.policy": "compact", "max.compaction.lag.ms": "1" },
  { "message.timestamp.type": "LogAppendTime", "message.timestamp.after.max.ms": "0" },
  { "compression.type": "gzip", "compression.gzip.level": "0" },
  { "compression.type": "uncompressed", "compression.zstd.level": "22" },
  { "flush.ms": "0", "flush.messages": "1" },
  { "preallocate": "true", "segment.bytes": "2147483647" },
];

const BROKER_PAIRS: readonly Configs[] = [
  { "log.retention.ms": "10", "log.local.retention.ms": "10" },
  { "log.retention.ms": "10", "log.local.retention.ms": "11" },
  { "log.retention.ms": "10", "log.local.retention.ms": "-1" },
  { "log.retention.ms": "-1", "log.local.retention.ms": "11" },
  { "log.retention.ms": "0" },
  { "log.retention.ms": "-5" },
  { "log.retention.bytes": "10", "log.local.retention.bytes": "11" },
  { "log.retention.bytes": "10", "log.local.retention.bytes": "-1" },
  { "log.retention.bytes": "-1", "log.local.retention.bytes": "11" },
  { "log.retention.bytes": "-9", "log.local.retention.bytes": "11" },
  { "log.cleaner.min.compaction.lag.ms": "10", "log.cleaner.max.compaction.lag.ms": "9" },
  { "log.cleaner.threads": "2", "log.cleaner.dedupe.buffer.size": "2097152" },
  { "log.cleaner.threads": "2", "log.cleaner.dedupe.buffer.size": "2097154" },
  { "log.cleaner.dedupe.buffer.size": "1048576" },
  { "log.cleaner.dedupe.buffer.size": "1048577" },
  { "log.cleaner.io.buffer.size": "0" },
  { "log.cleaner.io.buffer.load.factor": "0" },
  { "log.cleaner.io.buffer.load.factor": "-1" },
  { "log.cleaner.io.max.bytes.per.second": "0" },
  { "log.cleaner.io.max.bytes.per.second": "-1" },
  { "log.roll.ms": "0" },
  { "log.roll.ms": "5", "log.roll.jitter.ms": "9" },
  { "log.roll.jitter.ms": "-1" },
  { "log.flush.interval.ms": "-1" },
  { "log.segment.bytes": "1048576", "message.max.bytes": "99999999" },
  { "log.cleanup.policy": "", "log.retention.ms": "5" },
  { "max.connections.per.ip": "0" },
  { "max.connections.per.ip": "0", "max.connections.per.ip.overrides": "127.0.0.1:5" },
  { "max.connections.per.ip.overrides": "127.0.0.1" },
  { "max.connections.per.ip.overrides": "127.0.0.1:x" },
  { "max.connections": "0" },
  { "max.connections": "-1" },
  { "max.connection.creation.rate": "0" },
  { "num.io.threads": "8", "num.network.threads": "3" },
  { "num.io.threads": "4", "num.network.threads": "7" },
  { "num.recovery.threads.per.data.dir": "4", "background.threads": "20" },
  { "num.recovery.threads.per.data.dir": "5" },
  { "background.threads": "5" },
  { "background.threads": "40" },
  { "num.replica.fetchers": "2", "log.cleaner.threads": "3" },
  { "cordoned.log.dirs": "*" },
  { "cordoned.log.dirs": "*,*" },
  { "cordoned.log.dirs": "*,/elsewhere" },
  { "cordoned.log.dirs": "/elsewhere" },
  { "cordoned.log.dirs": "" },
  { "compression.type": "gzip", "compression.gzip.level": "0" },
  { "group.consumer.assignment.interval.ms": "16000" },
  { "producer.id.expiration.ms": "0" },
  { "transaction.partition.verification.enable": "no" },
];

/** Overrides that are in effect during the second pass. */
const OVERRIDES: readonly (readonly [level: string, configs: Configs])[] = [
  [ALL_NODES, { "log.retention.ms": "100", "log.retention.bytes": "1000" }],
  [NODE, { "log.local.retention.ms": "50", "log.local.retention.bytes": "60" }],
  [ALL_NODES, { "log.cleaner.max.compaction.lag.ms": "70", "log.cleaner.threads": "2" }],
  [NODE, { "background.threads": "20", "log.cleaner.dedupe.buffer.size": "3000000" }],
];

const VALUES = [
  "-2",
  "-1",
  "0",
  "1",
  "2",
  "50",
  "1000",
  "2000000",
  "2147483647",
  MAX_LONG,
  "0.5",
  "true",
  "false",
  "compact",
  "delete,compact",
  "gzip",
  "*",
  "",
];

const DYNAMIC_NAMES = Object.entries(SHARED_BROKER_CONFIGS)
  .filter(([, { update }]) => update !== undefined)
  .map(([name]) => name);

export async function testConfigPairs(target: Target): Promise<void> {
  await createTopic(target, TOPIC_NAME);
  for (const configs of TOPIC_PAIRS) await check(target, "alone", TOPIC, TOPIC_NAME, configs);
  for (const configs of randomSets(Object.keys(KAFKA_TOPIC_CONFIGS))) {
    await check(target, "at random", TOPIC, TOPIC_NAME, configs);
  }
  await testBrokerPairs(target, "alone");
  for (const [level, configs] of OVERRIDES) await applyOverrides(target, level, configs);
  await testBrokerPairs(target, "with overrides");
  for (const configs of TOPIC_PAIRS) {
    await check(target, "with broker overrides", TOPIC, TOPIC_NAME, configs);
  }
  for (const [level, configs] of OVERRIDES) await remove(target, level, configs);
  await deleteTopics(target, [TOPIC_NAME]);
}

async function testBrokerPairs(target: Target, state: string): Promise<void> {
  for (const level of [NODE, ALL_NODES]) {
    for (const configs of BROKER_PAIRS) await check(target, state, BROKER, level, configs);
    for (const configs of randomSets(DYNAMIC_NAMES)) {
      await check(target, `${state}, at random`, BROKER, level, configs);
    }
  }
}

/** Returns random config combinations. The seed is fixed, so both brokers get the same ones. */
function randomSets(names: readonly string[]): Configs[] {
  const random = new SeededRandom(SEED);
  const pick = <T>(items: readonly T[]) => items[Math.floor(random.fraction() * items.length)];
  return Array.from({ length: RANDOM_SETS }, () => {
    const count = 1 + Math.floor(random.fraction() * RANDOM_KEYS_MAX);
    return Object.fromEntries(Array.from({ length: count }, () => [pick(names), pick(VALUES)]));
  });
}

function request(
  resourceType: number,
  resourceName: string,
  configs: Configs,
  configOperation: number,
) {
  return {
    resources: [{
      resourceType,
      resourceName,
      configs: Object.entries(configs).map(([name, value]) => ({ name, configOperation, value })),
    }],
  };
}

async function check(
  target: Target,
  state: string,
  type: number,
  name: string,
  configs: Configs,
): Promise<void> {
  const label = `${state}: ${type} "${name}" ${JSON.stringify(configs)}`;
  const body = { ...request(type, name, configs, SET), validateOnly: true };
  await target.send(label, IncrementalAlterConfigs, 1, body);
}

async function applyOverrides(target: Target, level: string, configs: Configs): Promise<void> {
  const label = `override: "${level}" ${JSON.stringify(configs)}`;
  await target.send(label, IncrementalAlterConfigs, 1, request(BROKER, level, configs, SET));
  const source = level === NODE
    ? ConfigSource.DYNAMIC_BROKER_CONFIG
    : ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
  await untilSource(target, Object.keys(configs)[0], source);
}

async function remove(target: Target, name: string, configs: Configs): Promise<void> {
  await target.get(IncrementalAlterConfigs, 1, request(BROKER, name, configs, DELETE));
}
