import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { DEFAULT_METADATA_LOG_CONFIG, metadataLogConfigOf } from "./metadata_log_config.ts";

const configOf = (values: Readonly<Record<string, string>>) =>
  metadataLogConfigOf(new BrokerConfig(checkBrokerConfigs(Object.entries(values))));

Deno.test("metadata log config: the defaults are Kafka's", () => {
  assertEquals(configOf({}), DEFAULT_METADATA_LOG_CONFIG);
});

Deno.test("metadata log config: uses the metadata.* keys and ignores the log.* keys", () => {
  const { log, ...rest } = configOf({
    "metadata.log.segment.bytes": "8388608",
    "metadata.log.segment.ms": "1000",
    "metadata.max.retention.bytes": "-1",
    "metadata.max.retention.ms": "2000",
    "internal.metadata.delete.delay.millis": "3000",
    "log.retention.ms": "5",
    "log.retention.bytes": "5",
    "log.segment.bytes": "1048576",
  });
  assertEquals([log.segmentBytes, log.segmentMs], [8_388_608, 1000]);
  assertEquals([log.retentionMs, log.retentionBytes], [-1, -1]);
  assertEquals(rest, { retentionBytes: -1, retentionMs: 2000, deleteDelayMs: 3000 });
});

Deno.test("metadata log config: the internal key allows segments below the minimum size", () => {
  const { log } = configOf({ "internal.metadata.log.segment.bytes": "100" });
  assertEquals(log.segmentBytes, 100);
});
