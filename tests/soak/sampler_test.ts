import { requestElections } from "../../client/admin/elections.ts";
import { alterReassignments } from "../../client/admin/reassignment/execute.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { CONNECT_STATUS_TOPIC } from "../../config/internal_topics.ts";
import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { until, waitFor } from "../../lib/testing/wait.ts";
import { GuideReader } from "../support/guides/security_guide.ts";
import { isPackagedProgram } from "../support/processes/takhin.ts";
import { SoakCluster } from "./cluster.ts";
import { isEarlyFailover } from "./failovers.ts";
import { probeEnvironment, type Sample, Sampler } from "./sampler.ts";
import { prepare, type Workload, WORKLOADS } from "./workloads.ts";

/** The probe needs `deno run`, and the sampler needs /proc. */
const options = { ignore: isPackagedProgram || Deno.build.os !== "linux" };

const REQUEST = { leakBytes: 0, snapshot: null };
const CYCLES_MAX = 3;

/** A cycle may fail only if a busy machine has caused a failover. */
async function completeCycle(cluster: SoakCluster, { run }: Workload): Promise<void> {
  for (let cycle = 0;; cycle++) {
    try {
      return await run(cluster, cycle);
    } catch (error) {
      const { earlyFailovers, elections } = await cluster.failovers();
      if (cycle + 1 === CYCLES_MAX || earlyFailovers.length + elections.size === 0) throw error;
    }
  }
}

/** A task runs on the leader of its status partition. */
async function moveTasks(client: ClusterClient): Promise<void> {
  const topic = CONNECT_STATUS_TOPIC;
  const { topics: [{ partitions }] } = await client.metadata([topic]);
  const targets = partitions.map(({ partitionIndex, leaderId, replicaNodes }) => ({
    topic,
    partition: partitionIndex,
    replicas: [...replicaNodes.filter((id) => id !== leaderId), leaderId],
  }));
  assertEquals(await client.withRetries(() => alterReassignments(client, targets)), []);
  const preferred = { electionType: 0, timeoutMs: 30_000, partitionsPerRequest: targets.length };
  await until(async () => {
    const { failures } = await client.withRetries(() =>
      requestElections(client, targets, preferred)
    );
    return failures.length === 0;
  }, "the preferred leaders");
}

const workerNames = (sample: Sample): string[] =>
  Object.keys(sample).filter((name) => name.includes(" worker-"));

function sampleWithNewWorkers(sampler: Sampler, known: readonly string[]): Promise<Sample> {
  return waitFor(
    async () => {
      const sample = await sampler.sample(REQUEST);
      return workerNames(sample).filter((name) => !known.includes(name)).length === 2
        ? sample
        : null;
    },
    "a sample of two new workers",
    { intervalMs: 2_000 },
  );
}

// The soak test runs only before a release, so nothing else would notice a change that breaks it.
Deno.test(
  "soak: the sampler follows moved workers, and reports crashes and failovers",
  options,
  async () => {
    await using reader = await GuideReader.create();
    using cluster = new SoakCluster(reader);
    const output = cluster.path("output");
    await Deno.mkdir(output);
    await cluster.start(output, probeEnvironment(output));
    await prepare(cluster);
    const sampler = await Sampler.create(cluster, output);
    await Promise.all(Object.values(WORKLOADS).map((each) => completeCycle(cluster, each)));

    const first = await sampleWithNewWorkers(sampler, []);
    const heaps = Object.values(first).flatMap(({ heapBytes }) => heapBytes ?? []);
    assertEquals(heaps.length, 8);
    assert(heaps.every((bytes) => bytes > 0), `heap sizes: ${heaps}`);

    await moveTasks(cluster.longLivedClient("admin"));
    const second = await sampleWithNewWorkers(sampler, workerNames(first));
    const { elections } = await cluster.failovers();
    for (
      const name of [`${CONNECT_STATUS_TOPIC}-0`, "the source connector", "the sink connector"]
    ) {
      assert(elections.has(name), `${name} is not among ${[...elections.keys()]}`);
    }

    Deno.kill(Number(workerNames(second)[0].split("-")[1]), "SIGKILL");
    await assertRejects(() => sampler.sample(REQUEST), Error, "exited or was restarted");

    // A new controller also finds the port of its killed predecessor closed.
    await cluster.nodes[0].kill();
    await until(() => cluster.nodes.some(({ log }) => log.some(isEarlyFailover)), "an early fence");
  },
);
