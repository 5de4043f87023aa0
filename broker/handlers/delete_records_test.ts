import { assertEquals } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { ReplicaCluster } from "../../tests/support/replication/replica_cluster.ts";
import { callHandler, contextWith } from "../testing/call_handler.ts";
import { deleteRecords } from "./21_delete_records.ts";

const TIMEOUT_MS = 2000;
const CHECKPOINT_TIMEOUT_MS = 30_000;
const CONFIGS = { "takhin.audit.topic": "audit" };

interface RequestedTopic {
  readonly name: string;
  readonly partitions: readonly { readonly partitionIndex: number; readonly offset: number }[];
}

/** `offsets` has the offset to delete up to, by partition index. */
function topic(name: string, offsets: Readonly<Record<number, number>>): RequestedTopic {
  const partitions = Object.entries(offsets).map(([index, offset]) => ({
    partitionIndex: Number(index),
    offset,
  }));
  return { name, partitions };
}

/** Node 1 leads t-0, which has three committed records. */
async function setUp(...nodes: number[]) {
  const cluster = await new ReplicaCluster({ nodes, configs: CONFIGS }).startAll();
  cluster.createTopic("t", [nodes, nodes]);
  const leader = cluster.nodes.get(1)!;
  const partition = leader.partition("t")!;
  partition.append(textBatch(["a", "b", "c"]), "client", 1);
  await cluster.runUntilIdle();
  /** One line per topic, once the response has arrived: each partition's error and low watermark. */
  const results: string[] = [];
  const send = (...topics: RequestedTopic[]) => {
    const request = { topics, timeoutMs: TIMEOUT_MS };
    void callHandler(DeleteRecords, deleteRecords, contextWith(leader.services), request).then(
      ({ topics }) => {
        for (const { name, partitions } of topics) {
          results.push(
            partitions.map((each) =>
              `${name}-${each.partitionIndex} ${errorName(each.errorCode)} ${each.lowWatermark}`
            ).join(", "),
          );
        }
      },
    );
    return cluster.runUntilIdle();
  };
  const resultsAfter = (ms: number) => cluster.run(ms, ms).then(() => results);
  return { cluster, leader, partition, results, send, resultsAfter };
}

Deno.test("DeleteRecords: the last offset of a repeated partition applies, and survives a crash", async () => {
  const { cluster, results, send } = await setUp(1);
  await send(topic("t", { 0: 3, 1: 0 }), topic("empty", {}), topic("t", { 0: 1 }));
  assertEquals(results, ["t-0 NONE 1, t-1 NONE 0"]);
  cluster.kill(1);
  cluster.fence(1);
  await cluster.start(1);
  assertEquals(cluster.nodes.get(1)!.partition("t")!.log.logStartOffset, 1);
});

Deno.test("DeleteRecords: reports errors per partition, and logs only unexpected ones", async () => {
  const { cluster, partition, results, send } = await setUp(1);
  for (const name of ["__consumer_offsets", "audit"]) cluster.createTopic(name, [[1]]);
  await send(
    topic("__consumer_offsets", { 0: 0, 1: 0 }),
    topic("audit", { 0: 0 }),
    topic("t", { 0: 4, 1: 0 }),
  );
  partition.deleteRecords = () => {
    throw new Error("unexpected");
  };
  await send(topic("t", { 0: 1 }));
  assertEquals(results, [
    "__consumer_offsets-0 INVALID_TOPIC_EXCEPTION -1, __consumer_offsets-1 UNKNOWN_TOPIC_OR_PARTITION -1",
    "audit-0 POLICY_VIOLATION -1",
    "t-0 OFFSET_OUT_OF_RANGE -1, t-1 NONE 0",
    "t-0 UNKNOWN_SERVER_ERROR -1",
  ]);
  const logged = cluster.logger.of("failed to delete records");
  assertEquals(logged.map(({ fields }) => fields.error), ["Error: unexpected"]);
});

Deno.test("DeleteRecords: waits until the followers have deleted the records, or until they no longer can", async () => {
  const cases: { reason: string; event: (cluster: ReplicaCluster) => unknown; expected: string }[] =
    [
      {
        reason: "the follower reconnects and deletes the records",
        event(cluster) {
          cluster.heal();
          return cluster.run(1500, 500);
        },
        expected: "NONE 2",
      },
      {
        reason: "the request times out",
        event: (cluster) => cluster.clock.advance(TIMEOUT_MS),
        expected: "REQUEST_TIMED_OUT 0",
      },
      {
        reason: "the leader is fenced",
        event: (cluster) => cluster.fence(1),
        expected: "NOT_LEADER_OR_FOLLOWER -1",
      },
    ];
  for (const { reason, event, expected } of cases) {
    const test = await setUp(1, 2);
    test.cluster.isolate(2);
    await test.send(topic("t", { 0: 2 }));
    assertEquals(test.results, []);
    await event(test.cluster);
    assertEquals(await test.resultsAfter(0), [`t-0 ${expected}`], reason);
  }
});

Deno.test("DeleteRecords: waits beyond its timeout for the checkpoint, but never succeeds without it", async () => {
  const { leader, send, resultsAfter } = await setUp(1);
  leader.logs.files.diskDelay = new Promise(() => {});
  await send(topic("t", { 0: 2 }));
  assertEquals(await resultsAfter(CHECKPOINT_TIMEOUT_MS - 1), []);
  assertEquals(await resultsAfter(1), ["t-0 REQUEST_TIMED_OUT 0"]);
});

Deno.test("DeleteRecords: a failed checkpoint is a storage error", async () => {
  const { leader, send, results } = await setUp(1);
  leader.logs.failOn("write", "log-start-offset-checkpoint");
  await send(topic("t", { 0: 2 }));
  assertEquals(results, ["t-0 KAFKA_STORAGE_ERROR -1"]);
});
