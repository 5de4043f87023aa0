/** APIs 34 and 35: describes log directories and moves replicas between them. */
import type { Json } from "../../../../protocol/codec/json.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../../protocol/messages/02_list_offsets.ts";
import { DeleteRecords } from "../../../../protocol/messages/21_delete_records.ts";
import { AlterReplicaLogDirs } from "../../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DescribeLogDirs } from "../../../../protocol/messages/35_describe_log_dirs.ts";
import { someBatch } from "../batches.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics, fill } from "../topics_setup.ts";

/** Limit and interval for polling until a move completes. */
const MOVE_ATTEMPTS_MAX = 2_000;
const MOVE_POLL_MS = 25;

const TOPIC = "logdirs-one";
const LATER_TOPIC = "logdirs-later";

export async function testLogDirs(target: Target): Promise<void> {
  await createTopic(target, TOPIC, { partitions: 2 });
  await fill(target, TOPIC, 0, [0, 1, 2].map((i) => someBatch(3, {}, i * 3)));
  const { results } = await target.get(DescribeLogDirs, 4, { topics: null });
  const [first, second] = results.map(({ logDir }) => logDir).sort();
  await testInvalidRequests(target, first);
  await testMoves(target, [first, second]);
  await testFutureTopic(target, second);
  await deleteTopics(target, [TOPIC, LATER_TOPIC]);
}

const moveTo = (path: string, name: string, ...partitions: number[]) => ({
  path,
  topics: [{ name, partitions }],
});

async function testInvalidRequests(target: Target, path: string): Promise<void> {
  const send = (label: string, ...dirs: ReturnType<typeof moveTo>[]) =>
    target.sendAllVersions(label, AlterReplicaLogDirs, { dirs });
  await send("nothing");
  await target.sendAllVersions("a path without topics", AlterReplicaLogDirs, {
    dirs: [{ path: "/nowhere", topics: [] }],
  });
  await send("a topic without partitions", moveTo(path, TOPIC));
  for (const invalidPath of ["", "/", "/nowhere", "logs", `${path}/`, path.slice(1)]) {
    const label = invalidPath.replaceAll(path, "(path)").replaceAll(path.slice(1), "(relative)");
    await send(`path ${label}`, moveTo(invalidPath, TOPIC, 0));
    await send(`path ${label}, unknown topic`, moveTo(invalidPath, "logdirs-none", 0));
  }
  for (const index of [-1, 2, 2147483647]) {
    await send(`partition ${index}`, moveTo(path, TOPIC, index));
  }
  const names = ["", "a b", "logdirs-none", "__cluster_metadata", "n".repeat(213)];
  for (const name of names) await send(`name ${name.slice(0, 20)}`, moveTo(path, name, 0));
  for (const [length, index] of [[214, 0], [213, 10], [250, 0]]) {
    const name = "n".repeat(length);
    await send(`name of ${length}, partition ${index}`, moveTo(path, name, index));
    await send(`name of ${length}, partition ${index}, no path`, moveTo("/nowhere", name, index));
  }
  await send(
    "duplicate partition, last path invalid",
    moveTo(path, TOPIC, 0),
    moveTo("/no", TOPIC, 0),
  );
  await send(
    "many",
    moveTo("/no", TOPIC, 1),
    moveTo("/no", "logdirs-none", 1, 2),
    moveTo("/no", TOPIC, 0),
  );
}

/** Returns each replica with the index of its log directory. */
async function replicaLocations(target: Target, paths: readonly string[]): Promise<Json[]> {
  const partitions = [0, 1];
  const { results } = await target.get(DescribeLogDirs, 4, {
    topics: [TOPIC, LATER_TOPIC].map((topic) => ({ topic, partitions })),
  });
  return results.flatMap(({ logDir, errorCode, topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
        name: `${name}-${partitionIndex}`,
        directory: paths.indexOf(logDir),
        errorCode,
        partitionSize,
        offsetLag,
        isFutureKey,
      }))
    )
  );
}

async function waitForMove(target: Target, paths: readonly string[], to: number): Promise<Json[]> {
  for (let attempt = 0; attempt < MOVE_ATTEMPTS_MAX; attempt++) {
    const found = await replicaLocations(target, paths);
    const isAtDestination = (replica: Json) => (replica as { directory: number }).directory === to;
    if (found.every(isAtDestination)) return found;
    await new Promise((resolve) => setTimeout(resolve, MOVE_POLL_MS));
  }
  throw new Error(`${target.name}: timed out waiting for a replica move`);
}

async function testMoves(target: Target, paths: readonly string[]): Promise<void> {
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
  for (const [round, to] of [0, 1, 0].entries()) {
    const dirs = [moveTo(paths[to], TOPIC, 0, 1)];
    await target.send(`move ${round}`, AlterReplicaLogDirs, 2, { dirs });
    await target.save(`replica locations, ${round}`, "", await waitForMove(target, paths, to));
    await target.send(`moved ${round}, again`, AlterReplicaLogDirs, 1, { dirs });
    await target.send(`moved ${round}`, ListOffsets, 7, { replicaId: -1, topics });
    await target.send(`moved ${round}`, Fetch, 12, {
      replicaId: -1,
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 1 << 20,
      topics: [{
        topic: TOPIC,
        partitions: [{ partition: 0, fetchOffset: 3 * round, partitionMaxBytes: 1 << 20 }],
      }],
    });
    await fill(target, TOPIC, 0, [someBatch(2, {}, round)]);
    await target.send(`moved ${round}`, DeleteRecords, 2, {
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 2 + 3 * round }] }],
      timeoutMs: 5000,
    });
  }
  await target.save("final replica locations", "", await replicaLocations(target, paths));
}

/** A topic is created in the log directory that was requested before the topic existed. */
async function testFutureTopic(target: Target, path: string): Promise<void> {
  const dirs = [moveTo(path, LATER_TOPIC, 0, 1)];
  await target.send("topic that does not exist yet", AlterReplicaLogDirs, 2, { dirs });
  await createTopic(target, LATER_TOPIC, { partitions: 2 });
  const { results } = await target.get(DescribeLogDirs, 4, {
    topics: [{ topic: LATER_TOPIC, partitions: [0, 1] }],
  });
  const partitionCount =
    results.find(({ logDir }) => logDir === path)?.topics[0]?.partitions.length ?? 0;
  await target.save("location of the topic created later", "", partitionCount);
}
