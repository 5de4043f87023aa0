import { assertEquals } from "../../lib/testing/assert.ts";
import { copiedConfigs, type SourceConfig } from "./copied_configs.ts";

const from = (source: string, values: Record<string, string>): SourceConfig[] =>
  Object.entries(values).map(([name, value]) => ({ name, value, source }));

Deno.test("copiedConfigs() copies overrides and effective limits, and drops invalid and local configs", () => {
  const { values, dropped } = copiedConfigs("t", [
    ...from("default", {
      "retention.ms": "-3600000",
      "segment.ms": "5",
      "message.timestamp.difference.max.ms": "9",
    }),
    ...from("topic", {
      "cleanup.policy": "compact,compact",
      "segment.bytes": "100000",
      "message.format.version": "2.8",
      "min.insync.replicas": "2",
      "remote.storage.enable": "true",
      "leader.replication.throttled.replicas": "*",
      "takhin.mirror.state": "{}",
      "takhin.encryption": "false",
      "takhin.mask.sources": "orders",
    }),
  ]);
  assertEquals(Object.fromEntries(values), {
    "retention.ms": "-1",
    "cleanup.policy": "compact",
    "message.timestamp.before.max.ms": "9",
    "message.timestamp.after.max.ms": "9",
    "takhin.mask.sources": "orders",
  });
  assertEquals(dropped, ["segment.bytes=100000", "message.format.version=2.8"]);
});
