/** Runs docs/operate/many-cores.md on three machines. `tests/guest/instances.ts` runs it under systemd. */
import { ClusterClient } from "../../../client/cluster.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { blocksUnder } from "../../support/guides/code_blocks.ts";
import {
  installMachine,
  machineOf,
  ManyCoreMachines,
  RECIPE,
} from "../../support/guides/many_cores_guide.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";

const MACHINES = [1, 2, 3];
const INSTANCES = [11, 12, 21, 22, 31, 32];
const PARTITIONS = { old: 6, colocated: 1, new: 6 };
const WARNING = "1 partition has all replicas on one machine: colocated-0.";

/** Counts the warnings in `/health`, in the console and in `cluster status`. */
async function countWarnings(machines: ManyCoreMachines): Promise<string> {
  const get = async (path: string) =>
    (await fetch(machines.brokers.get(21)!.httpUrl + path)).json();
  return [
    (await get("/health")).problems,
    (await get("/api/v1/cluster")).issues,
    await machines.run("takhin cluster status"),
  ].map((each) => JSON.stringify(each).split("all replicas on one machine").length - 1).join();
}

async function produceToAll(client: ClusterClient, text: string): Promise<void> {
  const records = [{ key: null, value: new TextEncoder().encode(text), timestamp: Date.now() }];
  for (const [topic, count] of Object.entries(PARTITIONS)) {
    for (let i = 0; i < count; i++) await produceRecords(client, topic, records, i);
  }
}

// The guide's commands need GNU sed.
Deno.test(
  "three brokers on each of three machines",
  { ignore: Deno.build.os !== "linux" },
  async (t) => {
    await using directory = await TemporaryDirectory.create();
    using machines = new ManyCoreMachines(directory);
    for (const machine of MACHINES) await installMachine(machines.root(machine), machine);
    await Promise.all(MACHINES.map((id) => machines.start(id)));
    await machines.run(`takhin topic create old --partitions ${PARTITIONS.old}`);
    const { bootstrapServers } = machines.brokers.get(2)!;
    using client = new ClusterClient({ bootstrapServers, clientId: "test" });
    const withRackPerBroker = (id: number) => (text: string) =>
      machineOf(id) === 1 ? text.replace(/^broker\.rack=.*/m, `$&-${id}`) : text;
    await Promise.all(INSTANCES.map((id) => machines.start(id, withRackPerBroker(id))));

    await t.step("replicas on one machine are reported once, and fail no probe", async () => {
      await addTopic(client, "colocated", { replicas: [[1, 11, 12]] });
      await waitFor(async () => await countWarnings(machines) === "1,1,1", "the warnings");
      assertStringIncludes(
        await machines.run("takhin cluster wait\ntakhin cluster status"),
        WARNING,
      );
      for (const probe of ["ready", "in-sync"]) {
        const url = `${machines.brokers.get(11)!.httpUrl}/health/${probe}`;
        await waitFor(async () => (await fetch(url, { method: "HEAD" })).ok, probe);
      }
    });

    await t.step(
      "the guide's racks and a rebalance put each partition on all machines",
      async () => {
        for (const id of [11, 12]) {
          await machines.start(id);
          await machines.run(`takhin cluster wait ${id}`);
        }
        await machines.run(blocksUnder(RECIPE, "4. Rebalance")[0]);
        await waitFor(async () => await countWarnings(machines) === "0,0,0", "no warnings");
        await machines.run(`takhin topic create new --partitions ${PARTITIONS.new}`);
        await produceToAll(client, "before");
        const { topics } = await client.metadata(null);
        const replicas = topics.flatMap(({ partitions }) =>
          partitions.map((each) => each.replicaNodes)
        );
        for (const ids of replicas) assertEquals(ids.map(machineOf).sort(), MACHINES);
        assert(INSTANCES.every((id) => replicas.flat().includes(id)));
      },
    );

    await t.step(
      "without one machine, each partition has its records and accepts more",
      async () => {
        machines.crash(1);
        await waitFor(
          async () => (await client.metadata(null)).brokers.length === 6,
          "the failover",
        );
        await produceToAll(client, "after");
        for (const [topic, count] of Object.entries(PARTITIONS)) {
          const output = await machines.run(`takhin consume ${topic}`);
          assertEquals([/before/g, /after/g].map((text) => output.match(text)?.length), [
            count,
            count,
          ]);
        }
      },
    );
  },
);
