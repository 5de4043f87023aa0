import { assertEquals } from "../../lib/testing/assert.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { TOPIC_SYNONYMS, type TopicConfigName } from "../../config/topic/topic_configs.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig, logConfigOf, maxSegmentMs } from "./log_config.ts";

const entries = (values: Record<string, string>) => new Map(Object.entries(values));

function configOf(topic: Record<string, string>, broker: Record<string, string> = {}): LogConfig {
  const brokerConfig = new BrokerConfig(entries(broker));
  return logConfigOf(new TopicConfig(entries(topic), brokerConfig), brokerConfig);
}

Deno.test("log config: defaults match Kafka's, apart from the fsync for acks=all", () => {
  assertEquals(configOf({}), { ...DEFAULT_LOG_CONFIG, syncsAcks: true });
});

Deno.test("log config: each field is set by its topic config", () => {
  const topic: [key: string, value: string, field: keyof LogConfig, is: unknown][] = [
    ["segment.bytes", "1048576", "segmentBytes", 1048576],
    ["internal.segment.bytes", "700", "segmentBytes", 700],
    ["preallocate", "true", "preallocate", true],
    ["segment.ms", "1000", "segmentMs", 1000],
    ["segment.jitter.ms", "7", "segmentJitterMs", 7],
    ["segment.index.bytes", "800", "segmentIndexBytes", 800],
    ["index.interval.bytes", "0", "indexIntervalBytes", 0],
    ["max.message.bytes", "5000", "maxMessageBytes", 5000],
    ["compression.type", "zstd", "compressionType", "zstd"],
    ["message.timestamp.type", "LogAppendTime", "logAppendTime", true],
    ["message.timestamp.before.max.ms", "8", "messageTimestampBeforeMaxMs", 8],
    ["message.timestamp.after.max.ms", "9", "messageTimestampAfterMaxMs", 9],
    ["min.insync.replicas", "2", "minInsyncReplicas", 2],
    ["file.delete.delay.ms", "0", "fileDeleteDelayMs", 0],
    ["min.cleanable.dirty.ratio", "0.25", "minCleanableDirtyRatio", 0.25],
    ["min.compaction.lag.ms", "10", "minCompactionLagMs", 10],
    ["max.compaction.lag.ms", "11", "maxCompactionLagMs", 11],
    ["delete.retention.ms", "12", "deleteRetentionMs", 12],
    ["retention.ms", "13", "retentionMs", 13],
    ["retention.bytes", "14", "retentionBytes", 14],
    ["flush.messages", "15", "flushMessages", 15],
    ["flush.ms", "16", "flushMs", 16],
  ];
  for (const [key, value, field, expected] of topic) {
    assertEquals(configOf({ [key]: value })[field], expected as LogConfig[typeof field], key);
  }
});

Deno.test("log config: cleanup.policy is parsed as a list", () => {
  const policies = (value: string) => {
    const { compact, delete: deletes } = configOf({ "cleanup.policy": value });
    return { compact, deletes };
  };
  assertEquals(policies("compact"), { compact: true, deletes: false });
  assertEquals(policies("compact, delete"), { compact: true, deletes: true });
});

Deno.test("log config: compression levels come from the topic", () => {
  const { compressionLevels } = configOf({
    "compression.gzip.level": "9",
    "compression.zstd.level": "-5",
  });
  assertEquals(compressionLevels, { gzip: 9, zstd: -5 });
});

Deno.test("log config: unset topic configs fall back to the broker config", () => {
  const config = configOf({}, { "log.roll.hours": "1", "producer.id.expiration.ms": "5000" });
  assertEquals([config.segmentMs, config.producerIdExpirationMs], [3_600_000, 5000]);
});

Deno.test("log config: each broker synonym acts like its topic config, whether static or dynamic", () => {
  const other: { readonly [N in TopicConfigName]?: string } = {
    "cleanup.policy": "compact",
    "compression.type": "zstd",
    "message.timestamp.type": "LogAppendTime",
    "preallocate": "true",
    "min.cleanable.dirty.ratio": "0.25",
    "segment.bytes": "2000000",
  };
  for (const [name, synonyms] of Object.entries(TOPIC_SYNONYMS)) {
    const value = other[name as TopicConfigName] ?? "7";
    const expected = configOf({ [name]: value });
    const [{ name: brokerKey }] = synonyms;
    assertEquals(configOf({}, { [brokerKey]: value }), expected, brokerKey);
    const altered = new BrokerConfig(new Map());
    altered.setDynamic(entries({ [brokerKey]: value }), new Map());
    assertEquals(logConfigOf(new TopicConfig(new Map(), altered), altered), expected, brokerKey);
  }
});

Deno.test("log config: max.compaction.lag.ms caps segment.ms for compacted logs", () => {
  const rolledAfter = (topic: Record<string, string>) =>
    maxSegmentMs(configOf({ "segment.ms": "500", ...topic }));
  const compacted = { "cleanup.policy": "compact" };
  assertEquals(rolledAfter({ "max.compaction.lag.ms": "400" }), 500);
  assertEquals(rolledAfter({ ...compacted, "max.compaction.lag.ms": "400" }), 400);
  assertEquals(rolledAfter({ ...compacted, "max.compaction.lag.ms": "600" }), 500);
  assertEquals(rolledAfter(compacted), 500);
});
