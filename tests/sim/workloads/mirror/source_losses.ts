/** The ways in which a source loses committed records. Each requires a healthy source. */
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { whileSeparated } from "./faults.ts";
import type { Pair } from "./pair.ts";
import { awaitResolved, type Site } from "./site.ts";
import { PLAIN, TOPICS } from "./source_topics.ts";

const RETRY_MS = 100;

const endOf = (site: Site, each: TopicPartition): number =>
  site.leaderOf(each)?.partition.log.logEndOffset ?? -1;

async function growTo(pair: Pair, each: TopicPartition, end: number): Promise<void> {
  const options = { name: "refill", topics: [], transactionVersion: null, batchRecordsMax: 1 };
  const writer = pair.createWriter(pair.source, options);
  while (endOf(pair.source, each) < end) {
    if (!await writer.write([each])) await pair.sim.sleep(RETRY_MS);
  }
}

/** Writes to a source topic until each partition is as long as the mirror's. */
export async function regrow(pair: Pair, topic: string): Promise<void> {
  for (const each of pair.source.partitionsOf([topic])) {
    await growTo(pair, each, endOf(pair.mirror, each));
  }
}

/** Usually hides a loss until the topic has grown again, so that the mirror's position is still in range. */
async function lose(pair: Pair, topic: string, loss: () => Promise<void>): Promise<void> {
  pair.lossyTopics.add(topic);
  if (pair.sim.chance(30)) return await loss();
  await whileSeparated(pair, async () => {
    await loss();
    await regrow(pair, topic);
  });
}

/** Stops a replica until the mirror has records that it lacks. Returns a function that makes it the leader. */
export async function prepareUncleanElection(pair: Pair): Promise<() => Promise<void>> {
  const { sim, source, mirror, sourceTopics } = pair;
  const target = { topic: PLAIN, partition: 0 };
  const [complete, stale] = sim.shuffled(source.replicasOf(target)).map(({ node }) =>
    source.node(node)
  );
  const end = endOf(source, target) + sim.between(1, 8);
  pair.crash(stale);
  await growTo(pair, target, end);
  await awaitResolved(sim, () => endOf(mirror, target) >= end ? null : `${PLAIN} is not copied`);
  return async () => {
    pair.lossyTopics.add(PLAIN);
    pair.crash(complete);
    await stale.start();
    await awaitResolved(sim, async () => {
      await sourceTopics.electUncleanly(target);
      return source.leaderOf(target) === undefined ? "the unclean election failed" : null;
    });
    await complete.start();
  };
}

export const SOURCE_LOSSES = {
  async uncleanElection(pair: Pair): Promise<void> {
    await lose(pair, PLAIN, await prepareUncleanElection(pair));
  },
  async totalPowerLoss(pair: Pair): Promise<void> {
    for (const topic of TOPICS) pair.lossyTopics.add(topic);
    await lose(pair, pair.sim.pick(TOPICS), async () => {
      for (const machine of pair.source.machines) {
        machine.isExpectedError = () => true;
        pair.crash(machine, "power lost");
      }
      await pair.source.start();
    });
  },
  async recreateTopic(pair: Pair): Promise<void> {
    const topic = pair.sim.pick(TOPICS);
    await lose(pair, topic, async () => {
      await pair.sourceTopics.delete(topic);
      await pair.sourceTopics.create(topic);
    });
  },
  async deleteTopic(pair: Pair): Promise<void> {
    const topic = pair.sim.pick(TOPICS);
    await lose(pair, topic, () => pair.sourceTopics.delete(topic));
  },
} as const;

export type SourceLoss = keyof typeof SOURCE_LOSSES;
