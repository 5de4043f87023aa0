/** A cluster with two log directories per node, one of which fills up (KIP-858). */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { FileSystemError } from "../../../lib/testing/memory_files.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import { waitFor } from "../../../lib/testing/wait.ts";

const PARTITIONS = 6;

Deno.test("a failed disk fails over only the partitions on it, and writes continue", async () => {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  const disksOf = (id: number) => ["a", "b"].map((disk) => `${directory}/${id}/${disk}`);
  const metadataOf = (id: number) => `${directory}/${id}/metadata`;
  for (const path of [1, 2, 3].flatMap((id) => [...disksOf(id), metadataOf(id)])) {
    await Deno.mkdir(path, { recursive: true });
  }
  {
    await using cluster = await TestCluster.start(3, (id) => ({
      "log.dirs": disksOf(id).join(),
      "metadata.log.dir": metadataOf(id),
      "min.insync.replicas": "2",
      // Only the disk failure may change leaders and the ISR, not a pause of a busy machine.
      "broker.session.timeout.ms": "600000",
      "replica.lag.time.max.ms": "3600000",
    }));
    const clients = cluster.nodes.map((node) => cluster.connect(node));
    const { topics } = await clients[0].request(CreateTopics, 7, {
      topics: [{ name: "t", numPartitions: PARTITIONS, replicationFactor: 3 }],
      timeoutMs: 10_000,
    });
    assertEquals(errorName(topics[0].errorCode), "NONE");
    /**
     * Produces to a partition with retries, as a client does. Returns the leader that accepted the
     * write.
     */
    const write = async (partition: number): Promise<number> => {
      return await waitFor(async () => {
        const metadata = await clients[0].request(Metadata, 12, { topics: [{ name: "t" }] });
        const state = metadata.topics[0].partitions.find((each) =>
          each.partitionIndex === partition
        );
        const leader = state?.leaderId ?? -1;
        if (leader < 0) return null;
        const written = await produceBatch(clients[leader - 1], "t", batchOf(["x"]), { partition });
        if (written.errorCode === ErrorCode.NONE) return leader;
      }, `a write to partition ${partition}`);
    };
    const writeAll = async () => {
      const leaders: number[] = [];
      for (let i = 0; i < PARTITIONS; i++) leaders.push(await write(i));
      return leaders;
    };
    const before = await writeAll();
    const { active: failing } = await cluster.controllers();
    const led = [...before.keys()].filter((partition) => before[partition] === failing.id);
    const diskOf = (partition: number) =>
      disksOf(failing.id).find((disk) => failing.files.exists(`${disk}/t-${partition}`))!;
    const disk = diskOf(led[0]);
    const affected = led.filter((partition) => diskOf(partition) === disk);
    failing.files.failure = (operation, path) =>
      operation === "write" && path.startsWith(disk) ? new FileSystemError("EIO", path) : null;
    const after = await writeAll();
    const moved = [...before.keys()].filter((partition) => before[partition] !== after[partition]);
    assertEquals(moved, affected, `leaders: ${before}, then ${after}`);
  }
  await Deno.remove(directory, { recursive: true });
});
