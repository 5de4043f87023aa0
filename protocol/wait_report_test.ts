import { assertEquals } from "../lib/testing/assert.ts";
import { decodeBytes, encodeBytes } from "./codec/codec.ts";
import { AlterPartitionRequest, AlterPartitionResponse } from "./messages/56_alter_partition.ts";
import type { Draft } from "./schema/schema.ts";
import {
  decodeWaitReport,
  decodeWaitResponse,
  encodeWaitReport,
  encodeWaitResponse,
} from "./wait_report.ts";

const TOPIC_ID = "BwcHBwcHBwcHBwcHAAAAAQ";

const overWire = (request: Draft<typeof AlterPartitionRequest>) =>
  decodeBytes(AlterPartitionRequest, 3, encodeBytes(AlterPartitionRequest, 3, request));

/** Drops the empty `unknownTaggedFields` of decoded structs. */
const plain = (value: unknown) => JSON.parse(JSON.stringify(value));

const REPORT = {
  unreachable: [2, 3],
  waits: [{ brokerId: 4, currentMs: 300, longestMs: 1_200, hasStalled: true }],
  delayedPartitions: [{ topicId: TOPIC_ID, index: 1, leaderEpoch: 7 }],
  slowLeaders: [{ brokerId: 5, isSilent: true }],
  movablePartitions: [{ topicId: TOPIC_ID, index: 2, leaderEpoch: 3 }],
};

Deno.test("wait report: a report and its response survive the wire", () => {
  for (const report of [REPORT, { ...REPORT, unreachable: [] }]) {
    assertEquals(plain(decodeWaitReport(overWire(encodeWaitReport(report)))), report);
  }
  const flags = { hasBrokenLink: false, isDemoted: true, hasLostLeadership: true };
  for (const slowBroker of [null, { id: 4, why: "its disk", durationMs: 5_000, ...flags }]) {
    const newLeaders = [{ topicId: TOPIC_ID, index: 1, leaderId: 2, leaderEpoch: 8 }];
    const response = { slowBroker, newLeaders, bypassedIds: slowBroker === null ? [] : [4] };
    const bytes = encodeBytes(AlterPartitionResponse, 3, encodeWaitResponse(response));
    assertEquals(
      plain(decodeWaitResponse(decodeBytes(AlterPartitionResponse, 3, bytes))),
      response,
    );
  }
});

Deno.test("wait report: the previous release can report unreachable brokers, but no movable partitions", () => {
  const partitions = [{ partitionIndex: 2 }, { partitionIndex: 3 }];
  const topics = [{ topicId: "takhinUnreachableNodeA", partitions }];
  assertEquals(encodeWaitReport(REPORT).topics, topics);
  const unknownTaggedFields = [{ tag: 15_903, data: Uint8Array.of(1, 1, 1, 0) }];
  assertEquals(decodeWaitReport(overWire({ topics, unknownTaggedFields })), {
    unreachable: [2, 3],
    waits: [],
    delayedPartitions: [],
    slowLeaders: [],
    movablePartitions: [],
  });
});

Deno.test("wait report: ordinary requests and responses are not mistaken for it", () => {
  assertEquals(decodeWaitReport(overWire({})), null);
  assertEquals(decodeWaitReport(overWire({ topics: [{ topicId: TOPIC_ID }] })), null);
  assertEquals(decodeWaitResponse({}), null);
});
