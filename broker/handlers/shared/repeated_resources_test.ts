/** A small request cannot make the node build a huge response. */
import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { DescribeGroups } from "../../../protocol/messages/15_describe_groups.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { DescribeProducers } from "../../../protocol/messages/61_describe_producers.ts";
import { DescribeTransactions } from "../../../protocol/messages/65_describe_transactions.ts";
import { ConsumerGroupDescribe } from "../../../protocol/messages/69_consumer_group_describe.ts";
import { CloseConnectionError } from "../../network/connection.ts";
import { encodedInSteps } from "../../network/response.ts";
import { REPEATS_MAX } from "./repeated_resources.ts";
import { createTopic, TestBroker } from "../../../tests/support/test_broker.ts";

/** Sends a request that names a resource `length` times, and returns an error code of the response. */
type Case = (length: number) => Promise<number>;

Deno.test("repeated resources: a request that repeats a resource too often is rejected", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "t");
  const times = <T>(length: number, item: T): T[] => Array<T>(length).fill(item);
  const configs = async (resourceType: number, names: string[], keys: string[] | null = null) => {
    const resources = names.map((resourceName) => ({
      resourceType,
      resourceName,
      configurationKeys: keys,
    }));
    return (await client.request(DescribeConfigs, 4, { resources })).results[0].errorCode;
  };
  const offsets = async (length: number, partitionIndexes: number[] | null) => {
    const topics = partitionIndexes && [{ name: "t", partitionIndexes }];
    const groups = times(length, { groupId: "g", topics });
    return (await client.request(OffsetFetch, 8, { groups })).groups[0].errorCode;
  };
  const cases: Record<string, Case> = {
    "topic configs": (length) => configs(2, times(length, "t")),
    "spellings of a broker ID": (length) =>
      configs(4, Array.from({ length }, (_, i) => "0".repeat(i) + node.broker.nodeId)),
    "all offsets": (length) => offsets(length, null),
    "one offset": (length) => offsets(1, times(length, 0)),
    "classic groups": async (length) =>
      (await client.request(DescribeGroups, 5, { groups: times(length, "g") })).groups[0].errorCode,
    "consumer groups": async (length) =>
      (await client.request(ConsumerGroupDescribe, 1, { groupIds: times(length, "g") }))
        .groups[0].errorCode,
    "transactions": async (length) =>
      (await client.request(DescribeTransactions, 0, { transactionalIds: times(length, "x") }))
        .transactionStates[0].errorCode,
    "producers": async (length) =>
      (await client.request(DescribeProducers, 0, {
        topics: times(length, { name: "t", partitionIndexes: [0] }),
      })).topics[0].partitions[0].errorCode,
  };
  for (const [name, send] of Object.entries(cases)) {
    const codes = [await send(REPEATS_MAX), await send(REPEATS_MAX + 1)];
    assertEquals(codes.map((code) => code === ErrorCode.INVALID_REQUEST), [false, true], name);
  }
  const withKeys = await configs(2, times(REPEATS_MAX + 1, "t"), ["retention.ms"]);
  assertEquals(withKeys, ErrorCode.NONE);
  const groups = Array.from({ length: 10_001 }, (_, i) => `g${i}`);
  assertEquals(await configs(32, groups), ErrorCode.INVALID_REQUEST);
});

Deno.test("response size: encoding stops at the limit", () => {
  const groups = Array(100).fill({ groupId: "g".repeat(100), errorCode: ErrorCode.NONE });
  const { response: message } = DescribeGroups;
  const response = { message, version: 5, headerVersion: 1, correlationId: 1, body: { groups } };
  runToCompletion(encodedInSteps(response, 20_000));
  assertThrows(
    () => runToCompletion(encodedInSteps(response, 5000)),
    CloseConnectionError,
    "5000 bytes",
  );
});
