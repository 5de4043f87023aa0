import { assertEquals } from "../../lib/testing/assert.ts";
import { CounterStore } from "../../metrics/counter_store.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { Heartbeat } from "../../protocol/messages/12_heartbeat.ts";
import type { Api, Decoded, Draft, Message } from "../../protocol/schema/schema.ts";
import { API_TABLE } from "../dispatch/preload_handlers.ts";
import { createErrorCodeVisitor, type RequestCounts, RequestMetrics } from "./request_metrics.ts";

const { NONE, UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE } = ErrorCode;

function errorsOf(counts: RequestCounts): Record<number, number> {
  return Object.fromEntries(counts.byError.map(({ code, count }) => [code, count]));
}

Deno.test("response errors: finds the top-level, topic and partition error codes that a version has", () => {
  const body = {
    errorCode: 5,
    topics: [
      { errorCode: UNKNOWN_TOPIC_OR_PARTITION, partitions: [] },
      { partitions: [{ errorCode: LEADER_NOT_AVAILABLE }, {}] },
      { errorCode: NONE, partitions: null },
    ],
  } as Draft<Message>;
  const found = (version: number) => {
    const codes: number[] = [];
    createErrorCodeVisitor(Metadata.response as Message, version)(body, (code) => codes.push(code));
    return codes;
  };
  const inTopics = [UNKNOWN_TOPIC_OR_PARTITION, NONE, LEADER_NOT_AVAILABLE, NONE, NONE];
  assertEquals(found(12), inTopics);
  assertEquals(found(13), [5, ...inTopics]);
});

Deno.test("response errors: every API's response has an error code field", () => {
  const without = API_TABLE.filter(({ api, max }) => {
    let count = 0;
    // One element in each array.
    const sample: Draft<Message> = new Proxy({}, {
      get: (_, name) => name === "errorCode" ? 1 : [sample],
    });
    createErrorCodeVisitor(api.response, max)(sample, () => count++);
    return count === 0;
  });
  assertEquals(without.map(({ api }) => api.name), []);
});

Deno.test("RequestMetrics: a Fetch is counted by caller type and in the Fetch total", () => {
  const requests = new RequestMetrics(new CounterStore());
  const fetchFrom = (version: number, body: Draft<typeof Fetch.request>) => {
    const bytes = encodeBytes(Fetch.request, version, body);
    const request = decodeBytes(Fetch.request, version, bytes) as Decoded<Message>;
    const counts = requests.of(Fetch as unknown as Api, request);
    counts.recordRequest(version);
    counts.recordResponse(version, { responses: [{ partitions: [{}] }] } as Draft<Message>);
    counts.took(3);
    return counts.name;
  };
  assertEquals(fetchFrom(12, { replicaId: -1 }), "FetchConsumer");
  assertEquals(fetchFrom(12, { replicaId: 2 }), "FetchFollower");
  assertEquals(fetchFrom(17, { replicaState: { replicaId: 0, replicaEpoch: 1 } }), "FetchFollower");
  assertEquals(fetchFrom(17, {}), "FetchConsumer");
  const byName = new Map(requests.all.map((counts) => [counts.name, counts]));
  const total = (name: string) => byName.get(name)!.byVersion.reduce((sum, n) => sum + n, 0);
  assertEquals(["Fetch", "FetchConsumer", "FetchFollower"].map(total), [4, 2, 2]);
  assertEquals(
    errorsOf(byName.get("Fetch")!),
    { [NONE]: 8 },
    "one top-level code and one partition code per response",
  );
  assertEquals(errorsOf(byName.get("FetchConsumer")!), {});
  assertEquals(byName.get("Fetch")!.durations.count, 4);
  assertEquals(byName.get("FetchFollower")!.durations.sumMs, 6);
});

Deno.test("RequestMetrics: outdated metadata is an error for a consumer, but not for a follower", () => {
  const { UNKNOWN_TOPIC_ID, KAFKA_STORAGE_ERROR } = ErrorCode;
  const partitions = [UNKNOWN_TOPIC_ID, KAFKA_STORAGE_ERROR].map((errorCode) => ({ errorCode }));
  const countedFor = (replicaId: number) => {
    const request = decodeBytes(Fetch.request, 12, encodeBytes(Fetch.request, 12, { replicaId }));
    const counts = new RequestMetrics(new CounterStore())
      .of(Fetch as unknown as Api, request as Decoded<Message>);
    counts.recordResponse(12, { responses: [{ partitions }] } as Draft<Message>);
    return counts.parent!.byError.map(({ code }) => code);
  };
  assertEquals(countedFor(-1), [NONE, KAFKA_STORAGE_ERROR, UNKNOWN_TOPIC_ID]);
  assertEquals(countedFor(2), [NONE, KAFKA_STORAGE_ERROR]);
});

Deno.test("RequestMetrics: counts requests by version and responses by error code", () => {
  const requests = new RequestMetrics(new CounterStore());
  const counts = requests.of(Heartbeat as unknown as Api);
  counts.recordRequest(0);
  counts.recordRequest(4);
  counts.recordRequest(4);
  counts.recordResponse(4, { errorCode: -1 } as Draft<Message>);
  counts.recordResponse(4, {} as Draft<Message>);
  assertEquals([...counts.byVersion], [1, 0, 0, 0, 2]);
  assertEquals(errorsOf(counts), { [-1]: 1, 0: 1 });
});
