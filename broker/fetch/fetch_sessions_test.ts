import { assert, assertEquals, assertNotEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { userNamed } from "../../security/principal.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import type { PartitionData } from "./fetch_partition.ts";
import { type FetchContext, FetchSessions } from "./fetch_sessions.ts";

const BY_NAME = 12;
const BY_ID = 13;
const NEW = 0;
const NONE = -1;

const MINUTE_MS = 60_000;

const ID = { orders: "AAAAAAAAAAAAAAAAAAAAQA", users: "AAAAAAAAAAAAAAAAAAAAgA" };

interface FetchSpec {
  readonly sessionId?: number;
  readonly epoch: number;
  /** `topic/partition@offset`. The offset defaults to 0. */
  readonly fetch?: readonly string[];
  readonly forget?: readonly string[];
  readonly follower?: boolean;
  readonly version?: number;
}

/** Creates a session cache and the topic names that it can resolve. */
function sessions(slots = 1000) {
  const clock = new ManualClock();
  const cache = new FetchSessions({
    clock,
    random: new SeededRandom(1),
    sessionsMax: () => slots,
  });
  const topicNames = new Map([[ID.orders, "orders"]]);
  const newContext = (spec: FetchSpec): FetchContext => {
    const { sessionId = 0, epoch, fetch = [], forget = [], version = BY_NAME } = spec;
    const named = (topic: string) => version >= BY_ID ? { topicId: topic } : { topic };
    const request = encodeBytes(Fetch.request, version, {
      sessionId,
      sessionEpoch: epoch,
      topics: fetch.map((text) => {
        const [, topic, partition, offset] = /^(.+)\/(\d+)(?:@(\d+))?$/.exec(text)!;
        const fetchOffset = Number(offset ?? 0);
        return { ...named(topic), partitions: [{ partition: Number(partition), fetchOffset }] };
      }),
      forgottenTopicsData: forget.map((text) => {
        const [topic, partition] = text.split("/");
        return { ...named(topic), partitions: [Number(partition)] };
      }),
    });
    const context = runToCompletion(cache.newContext(
      decodeBytes(Fetch.request, version, request),
      version,
      { principal: userNamed("alice"), isFollower: spec.follower ?? false },
      (id) => topicNames.get(id),
    ));
    return { ...context, partitions: [...context.partitions] };
  };
  return { cache, clock, newContext, topicNames };
}

const UNCHANGED: Partial<PartitionData> = { highWatermark: 100, logStartOffset: 0 };

/**
 * Responds to a fetch. `overrides` has the fields in which a partition differs from `UNCHANGED`.
 */
function respond(
  context: FetchContext,
  overrides: Record<string, Partial<PartitionData>> = {},
  method: "respond" | "preview" = "respond",
) {
  const results = [...context.partitions].map((partition) => ({
    partition,
    data: {
      partitionIndex: partition.index,
      ...UNCHANGED,
      ...overrides[`${partition.topic}/${partition.index}`],
    },
  }));
  const { errorCode, sessionId, responses = [] } = method === "preview"
    ? context.preview(results)
    : context.respond(results);
  const included = responses.flatMap(({ topic, topicId, partitions = [] }) =>
    partitions.map(({ partitionIndex }) => `${topic || topicId}/${partitionIndex}`)
  );
  return { errorCode, sessionId: sessionId!, included };
}

/** Returns the partitions that a fetch reads, in order. */
function reads(context: FetchContext): string[] {
  return [...context.partitions].map(({ topic, index, fetchOffset }) =>
    `${topic}/${index}@${fetchOffset}`
  );
}

Deno.test("fetch sessions: epoch 0 creates a session, and epoch -1 does not", () => {
  const { cache, newContext } = sessions();
  const full = respond(newContext({ epoch: NEW, fetch: ["a/0", "b/1"] }));
  assertEquals(full.errorCode, ErrorCode.NONE);
  assertEquals(full.included, ["a/0", "b/1"]);
  assert(full.sessionId > 0);
  assertEquals(cache.size, 1);
  const single = respond(newContext({ epoch: NONE, fetch: ["a/0"] }));
  assertEquals(single, { errorCode: ErrorCode.NONE, sessionId: 0, included: ["a/0"] });
  assertEquals(cache.size, 1);
});

Deno.test("fetch sessions: incremental requests and responses contain only changes", () => {
  const { newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0", "a/1", "b/0"] }));
  const second = newContext({ sessionId, epoch: 1 });
  assertEquals(reads(second), ["a/0@0", "a/1@0", "b/0@0"], "all partitions are read");
  assertEquals(respond(second), { errorCode: ErrorCode.NONE, sessionId, included: [] });
  const third = respond(newContext({ sessionId, epoch: 2 }), {
    "a/1": { records: new Uint8Array(9) },
  });
  assertEquals(third.included, ["a/1"]);
  const fourth = newContext({ sessionId, epoch: 3, fetch: ["a/1@7", "c/4@2"], forget: ["b/0"] });
  assertEquals(reads(fourth).toSorted(), ["a/0@0", "a/1@7", "c/4@2"]);
  assertEquals(respond(fourth).included, ["c/4"], "a new partition is included");
});

Deno.test("fetch sessions: a follower gets every partition that it lists, because it may have dropped a response", () => {
  const { newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0", "a/1"], follower: true }));
  assertEquals(respond(newContext({ sessionId, epoch: 1, fetch: ["a/1@100"] })).included, ["a/1"]);
  assertEquals(respond(newContext({ sessionId, epoch: 2 })).included, []);
});

Deno.test("fetch sessions: a partition is included if it has records, an error or new offsets", () => {
  const { newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  let epoch = 0;
  const isIncluded = (data: Partial<PartitionData>) =>
    respond(newContext({ sessionId, epoch: ++epoch }), { "a/0": data }).included.length === 1;
  assert(!isIncluded({}));
  assert(isIncluded({ records: new Uint8Array(1) }));
  assert(!isIncluded({ records: new Uint8Array(0) }));
  assert(isIncluded({ highWatermark: 101 }));
  assert(!isIncluded({ highWatermark: 101 }));
  assert(isIncluded({ highWatermark: 101, logStartOffset: 5 }));
  assert(!isIncluded({ highWatermark: 101, logStartOffset: 5 }));
  assert(isIncluded({ highWatermark: 101, logStartOffset: 5, divergingEpoch: { epoch: 3 } }));
  const failing = {
    highWatermark: 101,
    logStartOffset: 5,
    errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
  };
  assert(isIncluded(failing));
  assert(isIncluded(failing), "an error is repeated while it lasts");
  assert(
    isIncluded({ highWatermark: 101, logStartOffset: 5 }),
    "the partition is included once the error clears",
  );
  assert(!isIncluded({ highWatermark: 101, logStartOffset: 5 }));
});

Deno.test("fetch sessions: a partition that returned records moves to the end, so that none starves", () => {
  const { newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0", "a/1", "a/2"] }));
  respond(newContext({ sessionId, epoch: 1 }), { "a/0": { records: new Uint8Array(1) } });
  assertEquals(reads(newContext({ sessionId, epoch: 2 })), ["a/1@0", "a/2@0", "a/0@0"]);
});

Deno.test("fetch sessions: an unknown ID or invalid epoch fails without closing the session", () => {
  const { newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  const unknown = respond(newContext({ sessionId: sessionId + 1, epoch: 1 }));
  assertEquals(unknown, {
    errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
    sessionId: 0,
    included: [],
  });
  for (const epoch of [2, 7]) {
    const { errorCode } = respond(newContext({ sessionId, epoch }));
    assertEquals(errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
  }
  assertEquals(respond(newContext({ sessionId, epoch: 1 })).errorCode, ErrorCode.NONE);
  const repeated = respond(newContext({ sessionId, epoch: 1 }));
  assertEquals(repeated.errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
});

Deno.test("fetch sessions: a fetch that a newer one has superseded gets INVALID_FETCH_SESSION_EPOCH", () => {
  const { newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  const slow = newContext({ sessionId, epoch: 1 });
  respond(newContext({ sessionId, epoch: 2 }));
  assertEquals(respond(slow).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
});

Deno.test("fetch sessions: epochs 0 and -1 close the existing session", () => {
  const { cache, newContext } = sessions();
  const first = respond(newContext({ epoch: NEW, fetch: ["a/0"] })).sessionId;
  const second = respond(newContext({ sessionId: first, epoch: NEW, fetch: ["a/0"] })).sessionId;
  assertNotEquals(second, first);
  assertEquals(cache.size, 1);
  respond(newContext({ sessionId: second, epoch: NONE }));
  assertEquals(cache.size, 0);
});

Deno.test("fetch sessions: a session is closed when its last partition is removed", () => {
  const { cache, newContext } = sessions();
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  const last = respond(newContext({ sessionId, epoch: 1, forget: ["a/0"] }));
  assertEquals(last, { errorCode: ErrorCode.NONE, sessionId: 0, included: [] });
  assertEquals(cache.size, 0);
});

Deno.test("fetch sessions: a session cannot mix topic names and topic IDs", () => {
  const { newContext } = sessions();
  const named = respond(newContext({ epoch: NEW, fetch: ["orders/0"] })).sessionId;
  const identified = respond(newContext({ epoch: NEW, fetch: [`${ID.orders}/0`], version: BY_ID }));
  for (
    const [sessionId, version] of [[named, BY_ID], [identified.sessionId, BY_NAME]]
  ) {
    const { errorCode } = respond(newContext({ sessionId, epoch: 1, version }));
    assertEquals(errorCode, ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
  }
});

Deno.test("fetch sessions: an unknown topic ID is resolved once the topic is known", () => {
  const { newContext, topicNames } = sessions();
  const fetch = [`${ID.orders}/0`, `${ID.users}/0`];
  const first = newContext({ epoch: NEW, fetch, version: BY_ID });
  assertEquals([...first.partitions].map(({ topic }) => topic), ["orders", null]);
  const { sessionId, included } = respond(first);
  assertEquals(included, ["orders/0", `${ID.users}/0`]);
  topicNames.set(ID.users, "users");
  const second = newContext({ sessionId, epoch: 1, version: BY_ID });
  assertEquals([...second.partitions].map(({ topic }) => topic), ["orders", "users"]);
  const forgotten = newContext({ sessionId, epoch: 2, forget: [`${ID.users}/0`], version: BY_ID });
  assertEquals([...forgotten.partitions].map(({ topicId }) => topicId), [ID.orders]);
});

Deno.test("fetch sessions: consecutive partitions of a topic share a response entry", () => {
  const { newContext } = sessions();
  const context = newContext({ epoch: NEW, fetch: ["a/0", "a/1", "b/0", "a/2"] });
  const results = [...context.partitions].map((partition) => ({
    partition,
    data: { partitionIndex: partition.index },
  }));
  const { responses } = context.respond(results);
  assertEquals(responses!.map(({ topic, partitions }) => [topic, partitions!.length]), [
    ["a", 2],
    ["b", 1],
    ["a", 1],
  ]);
  assert(responses!.every(({ topicId }) => topicId === ZERO_UUID));
});

Deno.test("fetch sessions: if a partition is listed twice, the last entry applies", () => {
  const { newContext } = sessions();
  assertEquals(reads(newContext({ epoch: NEW, fetch: ["a/0@1", "a/0@2"] })), ["a/0@2"]);
});

Deno.test("fetch sessions: a fetch succeeds without a session if the cache is full", () => {
  const { cache, newContext } = sessions(2);
  respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  const third = respond(newContext({ epoch: NEW, fetch: ["a/0", "b/0"] }));
  assertEquals(third, { errorCode: ErrorCode.NONE, sessionId: 0, included: ["a/0", "b/0"] });
  assertEquals(cache.size, 2);
});

Deno.test("fetch sessions: a session that is unused for more than two minutes can be evicted", () => {
  const { cache, clock, newContext } = sessions(2);
  const idle = respond(newContext({ epoch: NEW, fetch: ["a/0", "a/1", "a/2"] })).sessionId;
  const used = respond(newContext({ epoch: NEW, fetch: ["a/0"] })).sessionId;
  clock.advance(2 * MINUTE_MS);
  respond(newContext({ sessionId: used, epoch: 1 }));
  assertEquals(
    respond(newContext({ epoch: NEW, fetch: ["b/0"] })).sessionId,
    0,
    "not evictable yet",
  );
  clock.advance(1);
  assert(respond(newContext({ epoch: NEW, fetch: ["b/0"] })).sessionId > 0);
  assertEquals(cache.size, 2);
  const { errorCode } = respond(newContext({ sessionId: idle, epoch: 1 }));
  assertEquals(errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
  assertEquals(respond(newContext({ sessionId: used, epoch: 2 })).errorCode, ErrorCode.NONE);
});

Deno.test("fetch sessions: an old but active session is evicted only by a larger one", () => {
  const { clock, newContext } = sessions(1);
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0", "a/1"] }));
  clock.advance(MINUTE_MS);
  respond(newContext({ sessionId, epoch: 1 }));
  const larger = { epoch: NEW, fetch: ["b/0", "b/1", "b/2"] };
  assertEquals(
    respond(newContext(larger)).sessionId,
    0,
    "the existing session is too new to evict",
  );
  clock.advance(MINUTE_MS + 1);
  respond(newContext({ sessionId, epoch: 2 }));
  assertEquals(respond(newContext({ epoch: NEW, fetch: ["b/0", "b/1"] })).sessionId, 0);
  assert(respond(newContext(larger)).sessionId > 0);
});

Deno.test("fetch sessions: a follower's session evicts a consumer's, but not the reverse", () => {
  const { clock, newContext } = sessions(1);
  respond(newContext({ epoch: NEW, fetch: ["a/0", "a/1", "a/2"] }));
  const follower = respond(newContext({ epoch: NEW, fetch: ["a/0"], follower: true })).sessionId;
  assert(follower > 0, "even a small follower session has priority");
  clock.advance(2 * MINUTE_MS + 1);
  respond(newContext({ sessionId: follower, epoch: 1, follower: true }));
  const fetch = Array.from({ length: 50 }, (_, i) => `b/${i}`);
  assertEquals(respond(newContext({ epoch: NEW, fetch })).sessionId, 0);
});

Deno.test("fetch sessions: preview() returns the response without updating the session", () => {
  const { cache, newContext } = sessions();
  const full = newContext({ epoch: NEW, fetch: ["a/0", "a/1"] });
  assertEquals(respond(full, {}, "preview").included, ["a/0", "a/1"]);
  assertEquals(cache.size, 0);
  const { sessionId } = respond(full);
  const context = newContext({ sessionId, epoch: 1 });
  const overrides = { "a/0": { records: new Uint8Array(9), highWatermark: 101 } };
  for (let i = 0; i < 2; i++) {
    assertEquals(respond(context, overrides, "preview").included, ["a/0"]);
  }
  assertEquals(respond(context, overrides).included, ["a/0"]);
});

Deno.test("fetch sessions: changes omitted from a throttled response are in the next one", () => {
  const { cache, newContext } = sessions();
  assertEquals(newContext({ epoch: NEW, fetch: ["a/0"] }).throttled(), {
    errorCode: ErrorCode.NONE,
    sessionId: 0,
    responses: [],
  });
  assertEquals(cache.size, 0, "a throttled response creates no session");
  const { sessionId } = respond(newContext({ epoch: NEW, fetch: ["a/0"] }));
  const moved = { "a/0": { highWatermark: 101 } };
  const { errorCode, ...throttled } = newContext({ sessionId, epoch: 1 }).throttled();
  assertEquals([errorCode, throttled], [ErrorCode.NONE, { sessionId, responses: [] }]);
  assertEquals(respond(newContext({ sessionId, epoch: 2 }), moved).included, ["a/0"]);
});
