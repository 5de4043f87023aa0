import { assertEquals } from "../../lib/testing/assert.ts";
import { ConfigSource } from "../../config/broker_config.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { TestController } from "../testing/test_controller.ts";
import {
  isUncleanElectionEnabled,
  minIsrOf,
  resolveTopicConfig,
  resolveTopicConfigs,
  topicConfigText,
} from "./topic_config_values.ts";

function setBrokerConfig(
  cluster: TestController,
  resourceName: string,
  name: string,
  value: string,
) {
  const resourceType = ConfigResourceType.BROKER;
  cluster.apply([metadataRecord("ConfigRecord", 0, { resourceType, resourceName, name, value })]);
}

Deno.test("topic configs: precedence is topic, broker, cluster, static config, default", () => {
  const cluster = new TestController({ config: { "log.retention.bytes": "4" } });
  const resolve = (topicValues: Record<string, string> = {}) => {
    const overrides = new Map(Object.entries(topicValues));
    const { value, source } = resolveTopicConfig("retention.bytes", overrides, cluster.context);
    return [value, source];
  };
  assertEquals(resolve(), ["4", ConfigSource.STATIC_BROKER_CONFIG]);
  setBrokerConfig(cluster, "", "log.retention.bytes", "3");
  assertEquals(resolve(), ["3", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG]);
  setBrokerConfig(cluster, "2", "log.retention.bytes", "0");
  assertEquals(resolve(), ["3", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG]);
  setBrokerConfig(cluster, "1", "log.retention.bytes", "2");
  assertEquals(resolve(), ["2", ConfigSource.DYNAMIC_BROKER_CONFIG]);
  assertEquals(resolve({ "retention.bytes": "1" }), ["1", ConfigSource.TOPIC_CONFIG]);
  const untouched = new TestController().context;
  const { value, source } = resolveTopicConfig("retention.bytes", new Map(), untouched);
  assertEquals([value, source], ["-1", ConfigSource.DEFAULT_CONFIG]);
});

Deno.test("topic configs: converts broker synonyms that use other units", () => {
  const cluster = new TestController({
    config: { "log.retention.minutes": "3", "log.roll.hours": "1" },
  });
  const text = (name: "retention.ms" | "segment.ms") =>
    resolveTopicConfig(name, new Map(), cluster.context).value;
  assertEquals([text("retention.ms"), text("segment.ms")], ["180000", "3600000"]);
  setBrokerConfig(cluster, "", "log.retention.hours", "1");
  assertEquals(text("retention.ms"), "3600000");
});

Deno.test("topic configs: are sorted by name and include internal configs only if set", () => {
  const { context } = new TestController();
  const names = resolveTopicConfigs(new Map(), context).map(({ name }) => name);
  assertEquals(names, [...names].sort());
  assertEquals(names.includes("internal.segment.bytes"), false);
  const topicValues = new Map([["internal.segment.bytes", "1048576"]]);
  const resolved = resolveTopicConfigs(topicValues, context);
  assertEquals(resolved.length, names.length + 1);
});

Deno.test("topic configs: a topic's min.insync.replicas overrides the cluster default", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  setBrokerConfig(cluster, "", "min.insync.replicas", "2");
  cluster.createTopic("two", [[1, 2]]);
  cluster.createTopic("own", [[1, 2]], { "min.insync.replicas": "1" });
  const minIsr = (topic: string) => minIsrOf(topic, cluster.context);
  assertEquals(["two", "own"].map(minIsr), [2, 1]);
  assertEquals(topicConfigText("two", "min.insync.replicas", cluster.context), "2");
});

Deno.test("topic configs: a topic's unclean election setting overrides the cluster default", () => {
  const cluster = new TestController();
  cluster.createTopic("t");
  cluster.createTopic("never", [[1]], { "unclean.leader.election.enable": "false" });
  const allowed = (topic: string) => isUncleanElectionEnabled(topic, cluster.context);
  assertEquals([allowed("t"), allowed("never")], [false, false]);
  setBrokerConfig(cluster, "", "unclean.leader.election.enable", "true");
  assertEquals([allowed("t"), allowed("never")], [true, false]);
});
