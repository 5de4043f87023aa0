import { SimulatedProcess } from "../../../tests/sim/core/simulated_process.ts";
import { CLIENT_PORT, NODE_IDS } from "../../../tests/sim/core/machine.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../../tests/sim/clusters/scripted_cluster.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { schedulerOf } from "../../../lib/async/scheduler.ts";
import { Registration } from "../core/registering.ts";
import { Registry, sharedRegistry } from "../registry.ts";
import { parserOf, withParsers } from "../schemas/parsers.ts";

const TOPIC = "_schemas";
const CLIENT_MACHINE = 102;

/** In virtual milliseconds. Each client of an external registry needs 1.5 s to detect the hang. */
const RESUME_MS_MAX = 6_500;

// Load the parser up front: an import takes real time, during which the virtual clock would
// advance.
await withParsers(() => parserOf("AVRO"));

async function register(registry: Registry, name: string): Promise<number> {
  const text = JSON.stringify({ type: "enum", name, symbols: ["A"] });
  const schema = { type: "AVRO", text, references: [], metadata: null, ruleSet: null };
  const { id } = await registry.change(({ state, parser }) =>
    new Registration(state, parser).register("orders", schema, { normalize: false, force: true })
  );
  return id;
}

/**
 * Creates a registry in a separate process, like that of the `schema` commands, bootstrapped from
 * one node.
 */
function externalRegistry({ sim, network }: ScriptedCluster, nodeId: number): Registry {
  const clock = new SimulatedProcess(sim.clock);
  const connect = network.connect({ machine: CLIENT_MACHINE, process: clock });
  const bootstrapServers = `10.0.0.${nodeId}:${CLIENT_PORT}`;
  return new Registry({
    connect: () => new ClusterClient({ bootstrapServers, clock, connect }),
    clock,
    logger: silentLog,
    replicationFactor: () => -1,
    scheduler: schedulerOf(clock),
  });
}

for (const isController of [false, true]) {
  const role = isController ? "is" : "is not";
  Deno.test(`_schemas: registrations resume if its leader hangs and ${role} the active controller`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      const controller = await cluster.activeController();
      const leader = NODE_IDS.find((id) => (id === controller) === isController)!;
      const others = NODE_IDS.filter((id) => id !== leader);
      await cluster.createTopic(TOPIC, [leader, ...others]);
      const onNode = (id: number) => sharedRegistry(cluster.node(id).broker!.serviceHost);
      const survivors = [...others.map(onNode), externalRegistry(cluster, leader)];
      const all = [onNode(leader), ...survivors];
      const ids: number[] = [];
      for (const [i, registry] of all.entries()) ids.push(await register(registry, `Before${i}`));

      cluster.node(leader).hang();
      const hungMs = cluster.sim.nowMs;
      ids.push(...await Promise.all(survivors.map((each, i) => register(each, `During${i}`))));
      const waitedMs = cluster.sim.nowMs - hungMs;
      assert(waitedMs < RESUME_MS_MAX, `the registrations took ${waitedMs} virtual ms`);

      // The former leader registers before it learns that it was replaced.
      cluster.node(leader).resume();
      ids.push(...await Promise.all(all.map((each, i) => register(each, `After${i}`))));
      const expected = ids.map((_, i) => i + 1);
      assertEquals(ids.toSorted((a, b) => a - b), expected);
      for (const registry of all) {
        const stored = await registry.readLatest(({ state }) => state.sortedVersions("orders"));
        assertEquals(stored.map(({ id }) => id), expected);
      }
      // The nodes' registries are left open: a node that is killed must close its own.
      survivors.at(-1)!.close();
    }));
}
