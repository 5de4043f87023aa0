import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { AlterReplicaLogDirs } from "../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { batchOf, produceBatch } from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { LoopDeadline, waitFor, waitUntil } from "../../lib/testing/wait.ts";

Deno.test("DescribeLogDirs: returns each directory's disk space and each replica's size", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "a", { partitions: 2 });
  await createTopic(client, "b");
  const batch = batchOf(["x"]);
  await produceBatch(client, "a", batch);
  const { errorCode, results } = await client.request(DescribeLogDirs, 4, { topics: null });
  assertEquals([errorCode, results.length], [ErrorCode.NONE, 1]);
  const [{ logDir, topics, totalBytes, usableBytes }] = results;
  assertEquals([results[0].errorCode, logDir], [ErrorCode.NONE, node.directory]);
  assert(totalBytes > usableBytes && usableBytes > 0);
  const sizes = topics.map(({ name, partitions }) => [
    name,
    partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => {
      assertEquals([offsetLag, isFutureKey], [0, false]);
      return [partitionIndex, partitionSize];
    }),
  ]);
  assertEquals(sizes, [["a", [[0, batch.length], [1, 0]]], ["b", [[0, 0]]]]);
});

Deno.test("DescribeLogDirs: returns only requested replicas, and omits unknown ones", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "a", { partitions: 3 });
  await createTopic(client, "b");
  const describe = async (topics: { topic: string; partitions: number[] }[]) => {
    const { results } = await client.request(DescribeLogDirs, 4, { topics });
    return results[0].topics.map(({ name, partitions }) => [
      name,
      partitions.map(({ partitionIndex }) => partitionIndex),
    ]);
  };
  assertEquals(await describe([{ topic: "a", partitions: [2, 7, 0] }]), [["a", [0, 2]]]);
  assertEquals(await describe([{ topic: "missing", partitions: [0] }]), []);
  assertEquals(await describe([]), []);
});

Deno.test("DescribeLogDirs: reports an error for a directory with an I/O failure", async () => {
  const files = new MemoryFiles();
  await using node = await TestBroker.start({}, { files });
  const client = await node.connect();
  files.failure = (operation, path) =>
    operation === "open" && path === node.directory ? new FileSystemError("EIO", path) : null;
  const { errorCode, results } = await client.request(DescribeLogDirs, 3, { topics: null });
  assertEquals(errorCode, ErrorCode.NONE);
  assertEquals(results.map(({ logDir, errorCode }) => [logDir, errorCode]), [
    [node.directory, ErrorCode.UNKNOWN_SERVER_ERROR],
  ]);
});

/** Starts a node with two log directories. */
async function nodeWithTwoDirectories() {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  const paths = [`${directory}/a`, `${directory}/b`];
  const node = await TestBroker.start({ "log.dirs": paths.join(",") });
  const client = await node.connect();
  const stack = new AsyncDisposableStack();
  stack.defer(() => Deno.remove(directory, { recursive: true }));
  stack.use(node);
  return { node, client, paths, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

/** Returns a topic's partitions in each log directory. Future logs are marked with `+`. */
async function partitionsByDirectory(client: WireClient, topic: string): Promise<string[]> {
  const { results } = await client.request(DescribeLogDirs, 4, { topics: null });
  return results.map(({ topics }) =>
    topics.filter(({ name }) => name === topic).flatMap(({ partitions }) =>
      partitions.map(({ partitionIndex, isFutureKey }) => partitionIndex + (isFutureKey ? "+" : ""))
    ).sort().join()
  );
}

/** Waits until a directory has exactly these partitions of topic `t`, and returns all directories. */
function waitForReplicas(client: WireClient, index: number, partitions: string): Promise<string[]> {
  return waitFor(async () => {
    const directories = await partitionsByDirectory(client, "t");
    return directories[index] === partitions ? directories : null;
  }, `directory ${index} to have partitions ${partitions}`);
}

function moveTo(
  client: WireClient,
  path: string,
  topics: { name: string; partitions: number[] }[],
) {
  return client.request(AlterReplicaLogDirs, 2, { dirs: [{ path, topics }] });
}

/** Formats each partition's result as `TOPIC-N ERROR`. */
function errorsIn({ results }: Decoded<typeof AlterReplicaLogDirs.response>): string[] {
  return results.flatMap(({ topicName, partitions }) =>
    partitions.map(({ partitionIndex, errorCode }) =>
      `${topicName}-${partitionIndex} ${errorName(errorCode)}`
    )
  );
}

Deno.test("AlterReplicaLogDirs: moves a replica to another directory while it stays online", async () => {
  await using running = await nodeWithTwoDirectories();
  const { client, paths, node } = running;
  await createTopic(client, "t", { partitions: 2 });
  await produceBatch(client, "t", batchOf(["x"]));
  const [before] = await partitionsByDirectory(client, "t");
  const [from, to] = before.includes("0") ? paths : paths.toReversed();
  const response = await moveTo(client, to, [
    { name: "t", partitions: [0, 5] },
    { name: "none", partitions: [1] },
    { name: "empty", partitions: [] },
  ]);
  const unknown = "UNKNOWN_TOPIC_OR_PARTITION";
  assertEquals(errorsIn(response), ["t-0 NONE", `t-5 ${unknown}`, `none-1 ${unknown}`]);
  const layout = await waitForReplicas(client, paths.indexOf(to), "0,1");
  assertEquals(layout[paths.indexOf(from)], "");
  await produceBatch(client, "t", batchOf(["y"]));
  await node.restart();
  const again = await node.connect();
  assertEquals((await partitionsByDirectory(again, "t"))[paths.indexOf(to)], "0,1");
});

Deno.test("AlterReplicaLogDirs: the group coordinator stays available while its partitions move", async () => {
  await using running = await nodeWithTwoDirectories();
  const { client, paths } = running;
  await createTopic(client, "t");
  const commit = async (committedOffset: number) => {
    const { topics } = await client.request(OffsetCommit, 8, {
      groupId: "readers",
      topics: [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset }] }],
    });
    return topics[0].partitions[0].errorCode;
  };
  const coordinator = { keyType: 0, coordinatorKeys: ["readers"] };
  await waitUntil(async () => {
    const { coordinators } = await client.request(FindCoordinator, 4, coordinator);
    return coordinators[0].errorCode === ErrorCode.NONE && await commit(1) === ErrorCode.NONE;
  }, "the first offset commit");
  const offsets = "__consumer_offsets";
  const partitions = Array.from({ length: 50 }, (_, i) => i);
  for (const [to, path] of paths.entries()) {
    await moveTo(client, path, [{ name: offsets, partitions }]);
    let layout = await partitionsByDirectory(client, offsets);
    const deadline = new LoopDeadline("the offsets topic to move");
    while (layout[to].split(",").length < 50 || layout[1 - to] !== "") {
      deadline.check();
      assertEquals(await commit(to + 2), ErrorCode.NONE);
      layout = await partitionsByDirectory(client, offsets);
    }
    assertEquals(await commit(to + 3), ErrorCode.NONE);
  }
});

Deno.test("AlterReplicaLogDirs: the last entry applies if a replica is listed twice", async () => {
  await using running = await nodeWithTwoDirectories();
  const { client } = running;
  await createTopic(client, "t");
  const topics = [{ name: "t", partitions: [0] }];
  const response = await client.request(AlterReplicaLogDirs, 1, {
    dirs: [{ path: running.paths[0], topics }, { path: "/nowhere", topics }],
  });
  assertEquals(errorsIn(response), ["t-0 LOG_DIR_NOT_FOUND"]);
});

Deno.test("AlterReplicaLogDirs: a future replica is described with its offset lag", async () => {
  await using running = await nodeWithTwoDirectories();
  const { client, node, paths } = running;
  await createTopic(client, "t");
  // The log takes more than one step to copy, and the throttle keeps the move from finishing.
  await client.request(IncrementalAlterConfigs, 1, {
    resources: [{
      resourceType: 4,
      resourceName: "1",
      configs: [{
        name: "replica.alter.log.dirs.io.max.bytes.per.second",
        configOperation: 0,
        value: "1",
      }],
    }],
    validateOnly: false,
  });
  const batch = batchOf(["x".repeat(900_000)]);
  for (let i = 0; i < 2; i++) await produceBatch(client, "t", batch);
  const [before] = await partitionsByDirectory(client, "t");
  const to = before === "0" ? paths[1] : paths[0];
  await moveTo(client, to, [{ name: "t", partitions: [0] }]);
  const future = async () => {
    const { results } = await client.request(DescribeLogDirs, 4, { topics: null });
    return results.find(({ logDir }) => logDir === to)!.topics[0].partitions[0];
  };
  await waitUntil(async () => (await future()).offsetLag !== 2, "the first batch to be copied");
  const now = await future();
  assertEquals(
    [now.partitionIndex, now.partitionSize, now.offsetLag, now.isFutureKey],
    [0, batch.length, 1, true],
  );
  await node.restart({ crash: true });
  const again = await node.connect();
  // The measured rate resets on restart, so the move finishes by copying the last chunk.
  const layout = await waitForReplicas(again, paths.indexOf(to), "0");
  assertEquals(layout.join(""), "0");
});
