import { applyRecords } from "../../cluster/image/apply.ts";
import { EMPTY_IMAGE } from "../../cluster/image/metadata_image.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../protocol/group_records/mod.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { TestRuntime } from "../testing/test_runtime.ts";
import { GroupSettings } from "./group_settings.ts";
import { groupFilter } from "./group_filter.ts";
import { GroupShard } from "./group_shard.ts";

const TOPIC_ID = "dTUmRe_tSbeOeVGLK5nQPg";
const CHECK_MS = 600_000;
const RETENTION_MS = 60_000;

const topicRecord = metadataRecord("TopicRecord", 0, { name: "t", topicId: TOPIC_ID });

function setUp() {
  const runtime = new TestRuntime<GroupRecord>();
  runtime.image = applyRecords(EMPTY_IMAGE, [topicRecord], 0, 0).image;
  const config = new BrokerConfig(checkBrokerConfigs([["offsets.retention.minutes", "1"]]));
  const shard = new GroupShard(
    runtime.context,
    new GroupSettings(config, () => runtime.image),
  );
  runtime.replay = (record, offset, producerId) => shard.replay(record, offset, producerId);
  shard.onLoaded();
  const commit = (groupId: string) =>
    runtime.run(shard.offsets.commit({ clientId: "c", clientHost: "/h", version: 9 }, {
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: "",
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{
        name: "t",
        topicId: TOPIC_ID,
        partitions: [{
          partitionIndex: 0,
          committedOffset: 5,
          committedLeaderEpoch: -1,
          committedMetadata: "",
        }],
      }],
    }));
  const groupIds = () =>
    runToCompletion(shard.list(runToCompletion(groupFilter([], [])))).map(({ groupId }) => groupId);
  return { runtime, shard, commit, groupIds };
}

Deno.test("group shard: expires the offsets of empty groups and then deletes the groups", () => {
  const { runtime, shard, commit, groupIds } = setUp();
  commit("a");
  runtime.clock.advance(CHECK_MS - RETENTION_MS / 2);
  commit("b");
  runtime.clock.advance(RETENTION_MS / 2);
  assertEquals([groupIds(), shard.offsets.size], [["b"], 1]);
  runtime.clock.advance(CHECK_MS);
  assertEquals([groupIds(), shard.offsets.size], [[], 0]);
});

Deno.test("group shard: deletes the offsets of deleted topics", () => {
  const { runtime, shard, commit } = setUp();
  commit("a");
  const removal = metadataRecord("RemoveTopicRecord", 0, { topicId: TOPIC_ID });
  const { image, changes } = applyRecords(runtime.image, [removal], 1, 0);
  runtime.image = image;
  shard.onImage(image, changes);
  runtime.clock.advance(0);
  assertEquals(shard.offsets.size, 0);
});

Deno.test("group shard: filters groups by state and type, ignoring case", () => {
  const { shard, commit } = setUp();
  commit("a");
  const found = (states: string[], kinds: string[]) =>
    runToCompletion(shard.list(runToCompletion(groupFilter(states, kinds)))).length;
  assertEquals(found([], []), 1);
  assertEquals(found([" EMPTY ", "Stable"], ["Classic"]), 1);
  assertEquals([found(["Stable"], []), found([], ["consumer"]), found([], ["nonsense"])], [
    0,
    0,
    0,
  ]);
});

Deno.test("group shard: a deleted group stays deleted after replay", () => {
  const { runtime, shard, commit, groupIds } = setUp();
  commit("a");
  commit("b");
  const results = runtime.run(shard.delete(["a", "missing"]));
  assertEquals(results.map(({ errorCode }) => errorCode), [
    ErrorCode.NONE,
    ErrorCode.GROUP_ID_NOT_FOUND,
  ]);
  assertEquals([groupIds(), shard.offsets.size], [["b"], 1]);
  const reloaded = setUp();
  for (const [offset, record] of runtime.records.entries()) {
    reloaded.shard.replay(record, offset, -1);
  }
  assertEquals([reloaded.groupIds(), reloaded.shard.offsets.size], [["b"], 1]);
});

Deno.test("group shard: can delete a group with 200,000 offsets", () => {
  const { runtime, shard, groupIds } = setUp();
  const count = 200_000;
  for (let partition = 0; partition < count; partition++) {
    runtime.replay(
      groupRecords.record("OffsetCommit", { group: "a", topic: "t", partition }, { offset: 1 }, 4),
      partition,
      -1,
    );
  }
  const result = shard.delete(["a"]);
  assertEquals([result.records.length, result.nonAtomic], [count + 1, true]);
  runtime.run(result);
  assertEquals([groupIds(), shard.offsets.size], [[], 0]);
});
