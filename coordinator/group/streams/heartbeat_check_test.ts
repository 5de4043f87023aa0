import { assertEquals, assertMatch, assertThrows } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { checkStreamsGroupHeartbeat, CLIENT_TAGS_MAX } from "./heartbeat_check.ts";
import {
  copartitioned,
  type HeartbeatFields,
  heartbeatOf,
  joinFields,
  topicInfo,
  topologyOf,
} from "./testing/topologies.ts";
import { TASKS_MAX } from "./topology/configured_topology.ts";
import { SUBTOPOLOGIES_MAX, TOPOLOGY_ENTRIES_MAX } from "./topology/topology_check.ts";

const TOPOLOGY = topologyOf({ sourceTopics: ["t"] });
const TAG = { key: "k", value: "v" };
const times = <T>(length: number, value: T): T[] => Array.from({ length }, () => value);

function assertRejected(errorName: string, cases: readonly [HeartbeatFields, RegExp][]): void {
  for (const [fields, message] of cases) {
    const request = heartbeatOf({ ...joinFields("a", TOPOLOGY), ...fields });
    const error = assertThrows(() => checkStreamsGroupHeartbeat(request), KafkaError);
    assertMatch(error.message, message);
    assertEquals(error.errorName, errorName);
  }
}

Deno.test("streams heartbeat check: rejects unsupported, missing and oversized fields", () => {
  const later = { memberEpoch: 1, topology: null };
  const tasks = (count: number) => [{ subtopologyId: "0", partitions: times(count, 0) }];
  assertRejected("INVALID_REQUEST", [
    [{ instanceId: " " }, /InstanceId can't be empty/],
    [
      { taskOffsets: times(TASKS_MAX + 1, { subtopologyId: "0", partition: 0, offset: 0 }) },
      /offsets of at most/,
    ],
    [{ warmupTasks: tasks(1) }, /WarmupTasks must be empty/],
    [{ topology: topologyOf({ sourceTopicRegex: ["t.*"] }) }, /Regular expressions/],
    [{ memberId: " " }, /MemberId/],
    [{ groupId: "" }, /GroupId/],
    [{ rackId: "" }, /RackId/],
    [{ rebalanceTimeoutMs: -1 }, /RebalanceTimeoutMs/],
    [{ activeTasks: tasks(1) }, /ActiveTasks must be empty/],
    [{ standbyTasks: null }, /StandbyTasks must be empty/],
    [{ topology: null }, /Topology must be non-null/],
    [{ memberEpoch: -2 }, /InstanceId/],
    [{ memberEpoch: -3 }, /MemberEpoch is -3/],
    [{ ...later, activeTasks: null }, /all must be non-null/],
    [{ memberEpoch: 1 }, /Topology can only be provided/],
    [{ ...later, activeTasks: tasks(TASKS_MAX + 1) }, /at most 20000 tasks/],
    [{ clientTags: [TAG, TAG] }, /Client tag k is listed more than once/],
    [{ clientTags: times(CLIENT_TAGS_MAX + 1, TAG) }, /at most 1000 client tags/],
  ]);
});

Deno.test("streams heartbeat check: rejects a topology that is illegal, inconsistent or too large", () => {
  const of = (...parts: Parameters<typeof topologyOf>) => ({ topology: topologyOf(...parts) });
  assertRejected("STREAMS_INVALID_TOPOLOGY", [
    [of({ sourceTopics: ["__consumer_offsets"] }), /internal topics __consumer_offsets/],
    [of({ repartitionSinkTopics: ["a b", "."] }), /Topic names a b,\. are not valid/],
    [
      of({ stateChangelogTopics: [topicInfo("c", { partitions: 1 })] }),
      /undefined partition count/,
    ],
    [{ topology: { ...TOPOLOGY, epoch: -1 } }, /epoch is -1/],
    [of({}, { subtopologyId: "0" }), /Subtopology 0 is listed more than once/],
    [of({ stateChangelogTopics: times(2, topicInfo("c")) }), /Changelog topic c is listed/],
    [of({ stateChangelogTopics: [topicInfo("c", { topicConfigs: [TAG, TAG] })] }), /config k/],
    [of({ repartitionSourceTopics: [topicInfo("r", { partitions: -1 })] }), /negative/],
    [of({ sourceTopics: ["t"], copartitionGroups: [copartitioned([0], [0])] }), /index 0/],
    [of(...times(SUBTOPOLOGIES_MAX + 1, {})), /2001 subtopologies/],
    [of({ sourceTopics: times(TOPOLOGY_ENTRIES_MAX + 1, "t") }), /20001 topics/],
  ]);
});
