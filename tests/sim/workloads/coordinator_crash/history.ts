/**
 * One run from one seed: applications work on a node that is killed all the time, consumers read along,
 * and at the end everything is held against what was told.
 */
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../../protocol/messages/20_delete_topics.ts";
import { Application, FLEETING } from "./application.ts";
import { Checker } from "./transaction_checker.ts";
import { History } from "../../clients/transaction_history.ts";
import type { PreparedDisk } from "./prepared_disk.ts";
import { SimulatedNode } from "../../faults/crashing_node.ts";
import { RELIABLE, UnreliableClient } from "../../clients/unreliable_client.ts";
import { BrokenPromiseError, type Counts, drive, World } from "../../core/simulation.ts";

/** Whose producer has used up nearly all its epochs before the run begins. */
export const OLD_ID = "t0";
const TRANSACTIONAL_IDS = [OLD_ID, "t1", "t2"];
const TRANSACTIONS_EACH = 10;

/** How often consumers look, in milliseconds. */
const LOOK_MS = 20;

/** How long the fleeting topic is there, and is not, at most, in milliseconds. */
const THERE_MS_MAX = 200;
const GONE_MS_MAX = 30;

/** Deletes the topic, and makes it anew. */
async function replaceTopic(world: World, client: UnreliableClient): Promise<void> {
  await world.pause(world.between(1, THERE_MS_MAX));
  await client.request(DeleteTopics, 5, { topicNames: [FLEETING], timeoutMs: 1000 });
  await world.pause(world.between(1, GONE_MS_MAX));
  await client.request(CreateTopics, 5, {
    topics: [{ name: FLEETING, numPartitions: 1, replicationFactor: 1 }],
    timeoutMs: 1000,
  });
}

/**
 * Returns what happened, in words. Throws `BrokenPromiseError` with it where something is not as it has
 * to be.
 */
export async function simulate(
  seed: number,
  { files, folder, endMs }: PreparedDisk,
  counts: Counts,
): Promise<string> {
  const world = new World(seed, counts, endMs);
  const node = new SimulatedNode(world, folder, files.copy());
  const { network } = node;
  const client = new UnreliableClient(world, network, RELIABLE);
  const admin = new UnreliableClient(world, network, RELIABLE);
  const history = new History();
  const applications = TRANSACTIONAL_IDS.map((id) =>
    new Application(world, network, history, id, TRANSACTIONS_EACH)
  );
  const groups = new Map(
    applications.map(({ transactionalId, groupId }) => [transactionalId, groupId]),
  );
  const checker = new Checker(world, client, history, groups);
  const run = async () => {
    let isOver = false;
    const repeat = async (work: () => Promise<void>) => {
      while (!isOver) await work();
    };
    const working = world.watch(
      Promise.all(applications.map((each) => each.run())).then(() => {
        isOver = true;
      }),
    );
    const looking = world.watch(repeat(async () => {
      await checker.lookOn();
      await world.pause(LOOK_MS);
    }));
    const replacing = world.watch(repeat(() => replaceTopic(world, admin)));
    await repeat(() => node.live(working));
    await node.during(async () => {
      await Promise.all([looking, replacing]);
      await checker.check();
    });
  };
  try {
    await drive(world, run());
    return world.story;
  } catch (error) {
    if (!(error instanceof BrokenPromiseError)) throw error;
    error.message = `seed ${seed}: ${error.message}\n${world.story}`;
    throw error;
  } finally {
    for (const each of [client, admin]) each.close();
    await node.abandon();
  }
}
