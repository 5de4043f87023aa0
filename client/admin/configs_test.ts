import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { ConfigSource } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { startFakeCluster } from "../testing/fake_groups.ts";
import {
  describeConfigs,
  readConfigs,
  RESOURCES_PER_REQUEST,
  topicResource,
  writeConfigs,
} from "./configs.ts";

Deno.test("admin configs: resource types and sources have the broker's codes", async () => {
  await using test = startFakeCluster({});
  const configs = Object.entries({ ...ConfigSource, FUTURE: 99 })
    .map(([name, configSource]) => ({ name, configSource }));
  const types: number[] = [];
  test.fake.brokers[0].on(DescribeConfigs, ({ resources }) => {
    types.push(resources[0].resourceType);
    return { results: [{ configs }] };
  });
  for (const type of ["topic", "broker", "broker-logger", "client-metrics", "group"] as const) {
    const read = await readConfigs(test.client, { type, name: "a" });
    assertEquals(Object.fromEntries(read.map(({ name, source }) => [name, source])), {
      TOPIC_CONFIG: "topic",
      DYNAMIC_BROKER_CONFIG: "broker",
      DYNAMIC_DEFAULT_BROKER_CONFIG: "cluster",
      STATIC_BROKER_CONFIG: "static",
      DEFAULT_CONFIG: "default",
      DYNAMIC_BROKER_LOGGER_CONFIG: "broker-logger",
      CLIENT_METRICS_CONFIG: "client-metrics",
      GROUP_CONFIG: "group",
      FUTURE: "unknown",
    });
  }
  assertEquals([ConfigResourceType.UNKNOWN, ...types], Object.values(ConfigResourceType));
});

Deno.test("admin configs: many resources are described in bounded requests, each with its error", async () => {
  await using test = startFakeCluster({});
  const sizes: number[] = [];
  test.fake.brokers[0].on(DescribeConfigs, ({ resources }) => {
    sizes.push(resources.length);
    const results = resources.map(({ resourceName }) => ({
      resourceName,
      errorCode: resourceName === "t7" ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : ErrorCode.NONE,
    }));
    return { results };
  });
  const names = Array.from({ length: RESOURCES_PER_REQUEST + 1 }, (_, i) => `t${i}`);
  const described = await describeConfigs(test.client, names.map(topicResource));
  assertEquals(described.map(({ name }) => name), names);
  assertEquals(described.flatMap(({ name, error }) => error ? [name, error.errorName] : []), [
    "t7",
    "TOPIC_AUTHORIZATION_FAILED",
  ]);
  assertEquals(await describeConfigs(test.client, []), []);
  assertEquals(sizes, [RESOURCES_PER_REQUEST, 1]);
});

Deno.test("admin configs: a null value deletes a key, unless the edit specifies an operation", async () => {
  await using test = startFakeCluster({});
  const operations: number[] = [];
  test.fake.brokers[0].on(IncrementalAlterConfigs, ({ resources: [{ configs }] }) => {
    operations.push(...configs.map(({ configOperation }) => configOperation));
    return { responses: [{}] };
  });
  await writeConfigs(test.client, topicResource("t"), [["a", ""], ["b", null], ["c", null, "SET"]]);
  assertEquals(operations, [0, 1, 0]);
});
