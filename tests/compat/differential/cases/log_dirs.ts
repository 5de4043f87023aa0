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
const MOVE_ATTEMPTS_MAX = 400;
const MOVE_PAUSE_MS = 25;

const TOPIC = "logdirs-one";
const LATER = "logdirs-later";

export async function askLogDirs(target: Target): Promise<void> {
  await createTopic(target, TOPIC, { partitions: 2 });
  await fill(target, TOPIC, 0, [0, 1, 2].map((i) => someBatch(3, {}, i * 3)));
  const { results } = await target.get(DescribeLogDirs, 4, { topics: null });
  const [first, second] = results.map(({ logDir }) => logDir).sort();
  await askMistakes(target, first);
  await askMoves(target, [first, second]);
  await askLater(target, second);
  await deleteTopics(target, [TOPIC, LATER]);
}

const wish = (path: string, name: string, ...partitions: number[]) => ({
  path,
  topics: [{ name, partitions }],
});

async function askMistakes(target: Target, path: string): Promise<void> {
  const ask = (label: string, ...dirs: ReturnType<typeof wish>[]) =>
    target.every(label, AlterReplicaLogDirs, { dirs });
  await ask("nothing");
  await target.every("a path without topics", AlterReplicaLogDirs, {
    dirs: [{ path: "/nowhere", topics: [] }],
  });
  await ask("a topic without partitions", wish(path, TOPIC));
  for (const wrong of ["", "/", "/nowhere", "logs", `${path}/`, path.slice(1)]) {
    const label = wrong.replaceAll(path, "(path)").replaceAll(path.slice(1), "(relative)");
    await ask(`path ${label}`, wish(wrong, TOPIC, 0));
    await ask(`path ${label}, unknown topic`, wish(wrong, "logdirs-none", 0));
  }
  for (const index of [-1, 2, 2147483647]) {
    await ask(`partition ${index}`, wish(path, TOPIC, index));
  }
  const names = ["", "a b", "logdirs-none", "__cluster_metadata", "n".repeat(213)];
  for (const name of names) await ask(`name ${name.slice(0, 20)}`, wish(path, name, 0));
  for (const [length, index] of [[214, 0], [213, 10], [250, 0]]) {
    const name = "n".repeat(length);
    await ask(`name of ${length}, partition ${index}`, wish(path, name, index));
    await ask(`name of ${length}, partition ${index}, no path`, wish("/nowhere", name, index));
  }
  await ask("duplicate partition, last path invalid", wish(path, TOPIC, 0), wish("/no", TOPIC, 0));
  await ask(
    "many",
    wish("/no", TOPIC, 1),
    wish("/no", "logdirs-none", 1, 2),
    wish("/no", TOPIC, 0),
  );
}

/** Returns each replica with the index of its log directory. */
async function places(target: Target, paths: readonly string[]): Promise<Json[]> {
  const partitions = [0, 1];
  const { results } = await target.get(DescribeLogDirs, 4, {
    topics: [TOPIC, LATER].map((topic) => ({ topic, partitions })),
  });
  return results.flatMap(({ logDir, errorCode, topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
        name: `${name}-${partitionIndex}`,
        folder: paths.indexOf(logDir),
        errorCode,
        partitionSize,
        offsetLag,
        isFutureKey,
      }))
    )
  );
}

async function moved(target: Target, paths: readonly string[], to: number): Promise<Json[]> {
  for (let attempt = 0; attempt < MOVE_ATTEMPTS_MAX; attempt++) {
    const found = await places(target, paths);
    const isThere = (place: Json) => (place as { folder: number }).folder === to;
    if (found.every(isThere)) return found;
    await new Promise((resolve) => setTimeout(resolve, MOVE_PAUSE_MS));
  }
  throw new Error(`${target.name}: timed out waiting for a replica move`);
}

async function askMoves(target: Target, paths: readonly string[]): Promise<void> {
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
  for (const [round, to] of [0, 1, 0].entries()) {
    const dirs = [wish(paths[to], TOPIC, 0, 1)];
    await target.ask(`move ${round}`, AlterReplicaLogDirs, 2, { dirs });
    await target.keep(`replica locations, ${round}`, "", await moved(target, paths, to));
    await target.ask(`moved ${round}, again`, AlterReplicaLogDirs, 1, { dirs });
    await target.ask(`moved ${round}`, ListOffsets, 7, { replicaId: -1, topics });
    await target.ask(`moved ${round}`, Fetch, 12, {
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
    await target.ask(`moved ${round}`, DeleteRecords, 2, {
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 2 + 3 * round }] }],
      timeoutMs: 5000,
    });
  }
  await target.keep("final replica locations", "", await places(target, paths));
}

/** A topic is created in the log directory that was requested before the topic existed. */
async function askLater(target: Target, path: string): Promise<void> {
  const dirs = [wish(path, LATER, 0, 1)];
  await target.ask("topic that does not exist yet", AlterReplicaLogDirs, 2, { dirs });
  await createTopic(target, LATER, { partitions: 2 });
  const { results } = await target.get(DescribeLogDirs, 4, {
    topics: [{ topic: LATER, partitions: [0, 1] }],
  });
  const there = results.find(({ logDir }) => logDir === path)?.topics[0]?.partitions.length ?? 0;
  await target.keep("location of the topic created later", "", there);
}
