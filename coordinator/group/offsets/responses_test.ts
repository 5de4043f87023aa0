import { assertEquals } from "../../../lib/testing/assert.ts";
import { requestOf } from "../../../cluster/testing/test_controller.ts";
import { encodeBytes } from "../../../protocol/codec/codec.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetCommitRequest } from "../../../protocol/messages/08_offset_commit.ts";
import {
  OffsetFetchRequest,
  OffsetFetchResponse,
} from "../../../protocol/messages/09_offset_fetch.ts";
import {
  commitFailure,
  fetchErrorCode,
  fetchFailure,
  fetchResponse,
  requestedGroups,
} from "./responses.ts";

Deno.test("offset responses: a failed commit reports the error for each partition", () => {
  const request = requestOf(OffsetCommitRequest, {
    groupId: "g",
    topics: [{
      name: "a",
      partitions: [{ partitionIndex: 1, committedOffset: 5, committedMetadata: "" }],
    }],
  }, 9);
  assertEquals(commitFailure(request, ErrorCode.NOT_COORDINATOR), {
    topics: [{
      name: "a",
      topicId: ZERO_UUID,
      partitions: [{ partitionIndex: 1, errorCode: ErrorCode.NOT_COORDINATOR }],
    }],
  });
});

Deno.test("offset responses: a fetch has a single group before version 8", () => {
  const topics = [{ name: "a", partitionIndexes: [0, 1] }];
  const request = requestOf(OffsetFetchRequest, { groupId: "g", topics }, 7);
  assertEquals(requestedGroups(request, 7), [{
    groupId: "g",
    memberId: null,
    memberEpoch: -1,
    topics: [{ name: "a", topicId: ZERO_UUID, partitionIndexes: [0, 1] }],
  }]);
  const all = requestOf(OffsetFetchRequest, { groupId: "g", topics: null }, 2);
  assertEquals(requestedGroups(all, 2)[0].topics, null);
});

Deno.test("offset responses: a fetch has a list of groups from version 8", () => {
  const groups = [{ groupId: "g", topics: null }, { groupId: "h", topics: [] }];
  const request = requestOf(OffsetFetchRequest, { groups }, 8);
  assertEquals(requestedGroups(request, 8), request.groups);
});

Deno.test("offset responses: a fetch response matches the request version", () => {
  const partitions = [{ partitionIndex: 0, committedOffset: 5, metadata: "", errorCode: 0 }];
  const group = { groupId: "g", topics: [{ name: "a", partitions }] };
  assertEquals(fetchResponse([group], 8), { groups: [group] });
  for (let version = 1; version < 8; version++) {
    const response = fetchResponse([group], version);
    assertEquals(response.topics, group.topics);
    encodeBytes(OffsetFetchResponse, version, response);
  }
});

Deno.test("offset responses: a fetch error is group-level from version 2 and per partition before", () => {
  const group = {
    groupId: "g",
    memberId: null,
    memberEpoch: -1,
    topics: [{ name: "a", topicId: ZERO_UUID, partitionIndexes: [3] }],
  };
  const code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
  const failure = fetchFailure(group, code, 2);
  assertEquals(failure, { groupId: "g", topics: [], errorCode: code });
  assertEquals(fetchResponse([failure], 2), { topics: [], errorCode: code });
  assertEquals(fetchFailure(group, code, 1), {
    groupId: "g",
    topics: [{
      name: "a",
      partitions: [{
        partitionIndex: 3,
        committedOffset: -1,
        committedLeaderEpoch: -1,
        metadata: "",
        errorCode: code,
      }],
    }],
  });
});

Deno.test("offset responses: a fetch maps log errors to NOT_COORDINATOR", () => {
  const { NOT_COORDINATOR } = ErrorCode;
  assertEquals(fetchErrorCode(ErrorCode.REQUEST_TIMED_OUT), NOT_COORDINATOR);
  assertEquals(fetchErrorCode(ErrorCode.NOT_ENOUGH_REPLICAS), NOT_COORDINATOR);
  assertEquals(fetchErrorCode(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), NOT_COORDINATOR);
  assertEquals(fetchErrorCode(ErrorCode.UNKNOWN_MEMBER_ID), ErrorCode.UNKNOWN_MEMBER_ID);
});
