/** The disks that all runs begin with: of a cluster that was stopped in order, and has the topics. */
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { drive, World } from "../core/simulation.ts";
import { Machine } from "../core/machine.ts";
import { Network } from "../core/network.ts";
import { RoamingClient } from "../clients/simulated_client.ts";

export const NODES = [1, 2, 3];

export interface PreparedCluster {
  readonly disks: ReadonlyMap<number, MemoryFiles>;
  /** What the clock said in the end. */
  readonly endMs: number;
}

/** Topics by name, with how many partitions they have. */
const TOPICS: Readonly<Record<string, number>> = {
  "a": 2,
  "b": 1,
  "__consumer_offsets": 1,
  "__transaction_state": 1,
};

export async function prepareCluster(): Promise<PreparedCluster> {
  const world = new World(0, new Map());
  const network = new Network(world);
  const machines = NODES.map((id) =>
    new Machine(world, network, id, NODES, new MemoryFiles(() => world.clock.now()))
  );
  const client = new RoamingClient(world, network, 9, NODES);
  await drive(
    world,
    (async () => {
      await Promise.all(machines.map((machine) => machine.start()));
      await createTopics(client);
      for (const machine of machines) await machine.stop();
    })(),
  );
  return {
    disks: new Map(machines.map(({ id, disk }) => [id, disk])),
    endMs: world.clock.now(),
  };
}

async function createTopics(client: RoamingClient): Promise<void> {
  const topics = Object.entries(TOPICS).map(([name, numPartitions]) => ({
    ...{ name, numPartitions, replicationFactor: 3 },
    configs: name.startsWith("__") ? [{ name: "cleanup.policy", value: "compact" }] : [],
  }));
  const [answer] = await client.ask(1, CreateTopics, 7, [{ topics, timeoutMs: 1000 }]);
  const codes = answer?.topics.map(({ errorCode }) => errorCode) ?? [ErrorCode.REQUEST_TIMED_OUT];
  const failed = codes.find((code) => code !== ErrorCode.NONE);
  if (failed !== undefined) throw new Error(`CreateTopics: ${errorName(failed)}`);
}
