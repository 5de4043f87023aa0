/** Runs the workload once. Every trial starts from a copy of the resulting disks. */
import { requireNoError } from "../../client/cluster.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { runHistory, Simulation } from "../sim/core/simulation.ts";
import { addTopics } from "../support/topics.ts";
import { MatrixCluster, type StoredCluster } from "./matrix_cluster.ts";
import {
  createTopics,
  ROUNDS,
  TIMEOUT_MS,
  USER_TOPICS,
  writeRound,
  type Written,
} from "./workload.ts";

const ROUNDS_PER_COPY = 3;

/** Each restart adds a leader epoch and a producer snapshot in the middle of a segment. */
const ROUNDS_PER_RESTART = 16;

/** Enough virtual time for checkpoints, compaction, uploads and local retention. */
const SETTLE_MS = 2000;

export interface Fixture extends StoredCluster {
  readonly ids: readonly number[];
  readonly written: Written;
  /** The earlier states of each node's disk, oldest first. */
  readonly histories: readonly (readonly MemoryFiles[])[];
  /** The wall-clock time of the shutdown. */
  readonly endMs: number;
}

export async function prepareFixture(ids: readonly number[]): Promise<Fixture> {
  const sim = new Simulation(0, new Map());
  using cluster = new MatrixCluster(sim, ids);
  const filling = fill(cluster);
  await runHistory(sim, "failed to prepare the disks", filling.then(() => {}));
  return await filling;
}

async function fill(cluster: MatrixCluster): Promise<Fixture> {
  const { sim, ids, machines, client } = cluster;
  const histories = machines.map((): MemoryFiles[] => []);
  const copyDisks = () => machines.forEach(({ disk }, i) => histories[i].push(disk.copy()));
  const stop = async () => {
    await sim.sleep(SETTLE_MS);
    for (const machine of machines) await machine.stop();
    copyDisks();
  };
  await cluster.start();
  // Deleted topics with the same names provide older versions of `partition.metadata`.
  await addTopics(client, USER_TOPICS.map((name) => ({ name, replicas: [ids] })));
  await sim.sleep(SETTLE_MS);
  copyDisks();
  const topics = USER_TOPICS.map((name) => ({ name }));
  const { responses } = await client.request(DeleteTopics, { topics, timeoutMs: TIMEOUT_MS });
  for (const { errorCode } of responses) requireNoError(errorCode);
  const written = await createTopics(client, ids);
  await cluster.untilHealthy();
  while (written.rounds < ROUNDS) {
    await writeRound(client, written);
    if (written.rounds % ROUNDS_PER_COPY === 0) copyDisks();
    if (written.rounds % ROUNDS_PER_RESTART !== 0) continue;
    await stop();
    await cluster.start();
  }
  await stop();
  const disks = machines.map(({ disk }) => disk);
  return { ids, written, histories, disks, objects: cluster.store.objects, endMs: sim.clock.now() };
}
