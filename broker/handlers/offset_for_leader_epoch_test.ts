import { EMPTY_IMAGE, type PartitionImage } from "../../cluster/image/metadata_image.ts";
import { CorruptReplica } from "../../cluster/replicas/corrupt_replica.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import { TieredReplica } from "../../cluster/testing/tiered_replica.ts";
import type { MirrorTopic } from "../../config/mirror/model.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { type ErrorName, errorName } from "../../protocol/errors.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { callHandler, contextWith } from "../testing/call_handler.ts";
import { offsetForLeaderEpoch } from "./23_offset_for_leader_epoch.ts";

const EPOCH = 5;
const CONSUMER = -1;
const NOT_LEADER = "NOT_LEADER_OR_FOLLOWER";
const FOLLOWING = { leader: 0, isr: [0, 1] };
const LEADERLESS = { leader: -1, isr: [], lastKnownElr: [0, 1] };

/** Returns broker 1's replica. Epoch 0 ends at offset 2 and epoch 2 at 3. Epoch 3 has no records. */
async function replicaWith(image: Partial<PartitionImage>, isTiered = false): Promise<Partition> {
  const replica = new TieredReplica("ab2c", isTiered ? {} : { config: { remote: null } });
  replica.store.isDown = true;
  await replica.lead(3);
  await replica.lead(EPOCH, { replicas: [0, 1, 2], ...image });
  if (!isTiered) replica.partition.tier = null;
  return replica.partition;
}

type Case = [
  replicaId: number,
  leaderEpoch: number,
  expected: ErrorName | [epoch: number, endOffset: number],
  currentLeaderEpoch?: number,
];

async function expectResponses(
  partition: Partition | undefined,
  cases: Case[],
  corrupt?: CorruptReplica,
) {
  const lookups: Partial<ReplicaManager> = {
    find: () => partition,
    require: () => partition!,
    findCorrupt: () => corrupt,
  };
  for (const [replicaId, leaderEpoch, expected, currentLeaderEpoch = EPOCH] of cases) {
    const logger = new LogRecorder();
    const context = contextWith({
      image: EMPTY_IMAGE,
      replicas: lookups as ReplicaManager,
      logger,
    });
    const { topics } = await callHandler(OffsetForLeaderEpoch, offsetForLeaderEpoch, context, {
      replicaId,
      topics: [{ topic: "t", partitions: [{ partition: 0, leaderEpoch, currentLeaderEpoch }] }],
    });
    const [{ errorCode, ...end }] = topics[0].partitions;
    const actual = errorCode === 0 ? [end.leaderEpoch, end.endOffset] : errorName(errorCode);
    assertEquals(actual, expected, `replica ${replicaId} requests epoch ${leaderEpoch}`);
    assertEquals(logger.lines.length > 0, expected === "UNKNOWN_SERVER_ERROR");
  }
}

Deno.test("OffsetForLeaderEpoch: a leader responds to any sender that knows its epoch", async () => {
  await expectResponses(await replicaWith({}, true), [
    [CONSUMER, 1, [0, 2]],
    [1, 0, [0, 2]],
    [0, EPOCH, [EPOCH, 3]],
    [0, EPOCH + 1, [-1, -1]],
    [0, 0, "FENCED_LEADER_EPOCH", EPOCH - 1],
    [0, 0, "UNKNOWN_LEADER_EPOCH", EPOCH + 1],
  ]);
});

Deno.test("OffsetForLeaderEpoch: a follower responds only to the leader of a tiered partition, with its last record", async () => {
  await expectResponses(await replicaWith(FOLLOWING), [[0, 0, NOT_LEADER]]);
  await expectResponses(await replicaWith(FOLLOWING, true), [
    [0, 0, [2, 3]],
    [0, 0, "FENCED_LEADER_EPOCH", EPOCH - 1],
    [2, 0, NOT_LEADER],
  ]);
});

Deno.test("OffsetForLeaderEpoch: without a leader, a replica responds only to the candidates", async () => {
  await expectResponses(await replicaWith(LEADERLESS, true), [
    [0, 0, [0, 2]],
    [0, EPOCH, [3, 3]],
    [2, 0, NOT_LEADER],
    [CONSUMER, 0, NOT_LEADER],
  ]);
});

Deno.test("OffsetForLeaderEpoch: a corrupt replica is empty only for a candidate of the same epoch", async () => {
  const partition = await replicaWith(LEADERLESS);
  partition.log.takeOffline(new Error("corrupt"));
  const corrupt = new CorruptReplica("t", partition.topicId, 0, partition.image!, undefined);
  await expectResponses(partition, [
    [0, 0, [-1, 0]],
    [0, 0, "KAFKA_STORAGE_ERROR", EPOCH + 1],
    [2, 0, "KAFKA_STORAGE_ERROR"],
  ], corrupt);
});

Deno.test("OffsetForLeaderEpoch: only consumers see the source's epochs of a promoted mirror", async () => {
  const partition = await replicaWith({});
  partition.mirror = { baseEpoch: 2, promotionOffsets: [1] } as Partial<MirrorTopic> as MirrorTopic;
  await expectResponses(partition, [[CONSUMER, 1, [1, 1]], [0, 1, [0, 2]]]);
});

Deno.test("OffsetForLeaderEpoch: an unknown partition and an unexpected error are reported per partition", async () => {
  await expectResponses(undefined, [[0, 0, "UNKNOWN_TOPIC_OR_PARTITION"]]);
  const partition = await replicaWith({});
  partition.epochEnd = () => {
    throw new Error("unexpected");
  };
  await expectResponses(partition, [[0, 0, "UNKNOWN_SERVER_ERROR"]]);
});
