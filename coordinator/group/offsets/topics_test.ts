import { assertEquals } from "../../../lib/testing/assert.ts";
import { requestOf } from "../../../cluster/testing/test_controller.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetCommitRequest } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetDeleteRequest } from "../../../protocol/messages/47_offset_delete.ts";
import { imageOf, topicImage } from "../../testing/images.ts";
import { resolveCommit, resolveDelete, resolveFetch } from "./topics.ts";

const A_ID = "AAAAAAAAQACAAAAAAAAAAQ";
const B_ID = "AAAAAAAAQACAAAAAAAAAAg";
const UNKNOWN_ID = "AAAAAAAAQACAAAAAAAAAAw";
const { NONE, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;

/** Topic `a` has partitions 0 and 1, and topic `b` has partition 0. */
const image = imageOf([topicImage("a", A_ID, [[1], [1]]), topicImage("b", B_ID, [[1]])]);

const partitionsOf = (partitions: readonly number[]) =>
  partitions.map((partitionIndex) => ({
    partitionIndex,
    committedOffset: 5,
    committedMetadata: "",
  }));

type RequestedTopics = readonly (readonly [topic: string, ...partitions: number[]])[];

function commitByName(topics: RequestedTopics) {
  const request = requestOf(OffsetCommitRequest, {
    groupId: "g",
    memberId: "m",
    topics: topics.map(([name, ...indexes]) => ({ name, partitions: partitionsOf(indexes) })),
  }, 9);
  return resolveCommit(image, request, 9);
}

function commitById(topics: RequestedTopics) {
  const request = requestOf(OffsetCommitRequest, {
    groupId: "g",
    topics: topics.map(([topicId, ...indexes]) => ({ topicId, partitions: partitionsOf(indexes) })),
  }, 10);
  return resolveCommit(image, request, 10);
}

interface TopicResponse {
  readonly name?: string;
  readonly topicId?: string;
  readonly partitions?: readonly {
    readonly partitionIndex?: number;
    readonly errorCode?: number;
  }[];
}

/** Formats topics as `name id: partition partition=error` lines. */
function lines(topics: readonly TopicResponse[] | null | undefined): string[] {
  return (topics ?? []).map(({ name = "", topicId = "", partitions = [] }) => {
    const formatted = partitions.map(({ partitionIndex, errorCode = 0 }) =>
      `${partitionIndex}${errorCode === 0 ? "" : `=${errorCode}`}`
    );
    return `${name} ${topicId}: ${formatted.join(" ")}`;
  });
}

/** Builds a coordinator response in which every partition succeeds. */
function successResponse(topics: readonly TopicResponse[]) {
  return {
    topics: topics.map(({ name, topicId, partitions = [] }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: NONE })),
    })),
  };
}

Deno.test("resolveCommit: adds IDs to topics given by name", () => {
  const { request, complete } = commitByName([["a", 0, 1], ["b", 0]]);
  assertEquals([request.groupId, request.memberId], ["g", "m"]);
  assertEquals(lines(request.topics), [`a ${A_ID}: 0 1`, `b ${B_ID}: 0`]);
  assertEquals(complete(successResponse(request.topics)), successResponse(request.topics));
});

Deno.test("resolveCommit: adds names to topics given by ID", () => {
  const { request } = commitById([[A_ID, 0, 1], [B_ID, 0]]);
  assertEquals(lines(request.topics), [`a ${A_ID}: 0 1`, `b ${B_ID}: 0`]);
});

Deno.test("resolveCommit: lists unknown topics and partitions before the coordinator's results", () => {
  const { request, complete } = commitByName([["a", 0, 7], ["x", 0, 1], ["b", 0]]);
  assertEquals(lines(request.topics), [`a ${A_ID}: 0`, `b ${B_ID}: 0`]);
  const code = UNKNOWN_TOPIC_OR_PARTITION;
  assertEquals(lines(complete(successResponse(request.topics)).topics), [
    `a ${A_ID}: 7=${code} 0`,
    `x ${ZERO_UUID}: 0=${code} 1=${code}`,
    `b ${B_ID}: 0`,
  ]);
});

Deno.test("resolveCommit: fails unknown topic IDs with UNKNOWN_TOPIC_ID", () => {
  const { request, complete } = commitById([[UNKNOWN_ID, 0], [A_ID, 0, 7], [ZERO_UUID, 1]]);
  assertEquals(lines(request.topics), [`a ${A_ID}: 0`]);
  assertEquals(lines(complete(successResponse(request.topics)).topics), [
    ` ${UNKNOWN_ID}: 0=${UNKNOWN_TOPIC_ID}`,
    `a ${A_ID}: 7=${UNKNOWN_TOPIC_OR_PARTITION} 0`,
    ` ${ZERO_UUID}: 1=${UNKNOWN_TOPIC_ID}`,
  ]);
});

Deno.test("resolveCommit: leaves an empty request if no partition exists", () => {
  const { request, complete } = commitByName([["x", 0], ["a", 9]]);
  assertEquals(request.topics, []);
  assertEquals(lines(complete({}).topics), [
    `x ${ZERO_UUID}: 0=${UNKNOWN_TOPIC_OR_PARTITION}`,
    `a ${A_ID}: 9=${UNKNOWN_TOPIC_OR_PARTITION}`,
  ]);
});

Deno.test("resolveCommit: merges a duplicated topic only if the response has errors", () => {
  const both = commitByName([["a", 0], ["a", 1]]);
  assertEquals(lines(both.complete(successResponse(both.request.topics)).topics), [
    `a ${A_ID}: 0`,
    `a ${A_ID}: 1`,
  ]);
  const missing = commitByName([["a", 0], ["x", 0], ["a", 1], ["x", 1]]);
  const code = UNKNOWN_TOPIC_OR_PARTITION;
  assertEquals(lines(missing.complete(successResponse(missing.request.topics)).topics), [
    `x ${ZERO_UUID}: 0=${code} 1=${code}`,
    `a ${A_ID}: 0 1`,
  ]);
});

Deno.test("resolveCommit: omits topics without partitions unless they are unknown", () => {
  const { request, complete } = commitByName([["a"], ["x"]]);
  assertEquals(request.topics, []);
  assertEquals(lines(complete({}).topics), [`x ${ZERO_UUID}: `]);
});

function remove(topics: RequestedTopics) {
  const request = requestOf(OffsetDeleteRequest, {
    groupId: "g",
    topics: topics.map(([name, ...partitions]) => ({
      name,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex })),
    })),
  });
  return resolveDelete(image, request);
}

Deno.test("resolveDelete: lists unknown topics and partitions before the coordinator's results", () => {
  const { request, complete } = remove([["a", 0, 7], ["x", 0], ["b", 0]]);
  assertEquals(lines(request.topics), ["a : 0", "b : 0"]);
  assertEquals(lines(complete(successResponse(request.topics)).topics), [
    `a : 7=${UNKNOWN_TOPIC_OR_PARTITION} 0`,
    `x : 0=${UNKNOWN_TOPIC_OR_PARTITION}`,
    "b : 0",
  ]);
});

Deno.test("resolveDelete: returns a group-level error unchanged", () => {
  const { complete } = remove([["x", 0]]);
  const response = { errorCode: ErrorCode.GROUP_ID_NOT_FOUND };
  assertEquals(complete(response), response);
});

const requestedGroup = (topics: RequestedTopics | null, by: "name" | "topicId") => ({
  groupId: "g",
  memberId: "m",
  memberEpoch: 3,
  topics: topics?.map(([key, ...partitionIndexes]) => ({
    name: by === "name" ? key : "",
    topicId: by === "topicId" ? key : ZERO_UUID,
    partitionIndexes,
  })) ?? null,
});

Deno.test("resolveFetch: passes topic names through even if they do not exist", () => {
  const group = requestedGroup([["a", 0, 9], ["x", 0]], "name");
  const { request, complete } = resolveFetch(image, group, 9);
  assertEquals(request, group);
  const response = { groupId: "g", topics: [{ name: "x", partitions: [] }] };
  assertEquals(complete(response), response);
});

Deno.test("resolveFetch: adds names to topic IDs and lists unknown IDs last", () => {
  const group = requestedGroup([[UNKNOWN_ID, 4], [A_ID, 0, 9], [ZERO_UUID, 5]], "topicId");
  const { request, complete } = resolveFetch(image, group, 10);
  assertEquals({ ...request, topics: null }, { ...group, topics: null });
  assertEquals(request.topics, [{ name: "a", topicId: A_ID, partitionIndexes: [0, 9] }]);
  const response = complete({ groupId: "g", ...successResponse([{ name: "a", topicId: A_ID }]) });
  assertEquals(lines(response.topics), [
    `a ${A_ID}: `,
    ` ${UNKNOWN_ID}: 4=${UNKNOWN_TOPIC_ID}`,
    ` ${ZERO_UUID}: 5=${UNKNOWN_TOPIC_ID}`,
  ]);
  assertEquals(response.topics![1].partitions, [{
    partitionIndex: 4,
    committedOffset: -1,
    committedLeaderEpoch: -1,
    metadata: "",
    errorCode: UNKNOWN_TOPIC_ID,
  }]);
});

Deno.test("resolveFetch: fetching all offsets adds topic IDs and omits deleted topics", () => {
  const { request, complete } = resolveFetch(image, requestedGroup(null, "name"), 10);
  assertEquals(request.topics, null);
  const response = complete({ groupId: "g", ...successResponse([{ name: "a" }, { name: "x" }]) });
  assertEquals(lines(response.topics), [`a ${A_ID}: `]);
});

Deno.test("resolveFetch: returns a group-level error unchanged", () => {
  const response = { groupId: "g", topics: [], errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
  for (const topics of [null, [[UNKNOWN_ID, 0]] as const]) {
    assertEquals(
      resolveFetch(image, requestedGroup(topics, "topicId"), 10).complete(response),
      response,
    );
  }
});
