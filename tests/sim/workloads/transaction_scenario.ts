/** Idempotent producers, consumers, transactions and consumer groups run on a cluster with faults. */
import { BrokenPromiseError } from "../core/simulation.ts";
import { Copier } from "../clients/copier.ts";
import { GroupMember } from "../clients/group_member.ts";
import { OffsetKeeper } from "../clients/offset_committer.ts";
import { Ownership } from "../clients/ownership.ts";
import { Producer } from "../clients/producer.ts";
import { Reader } from "../clients/consumer.ts";
import type { Place } from "../clients/simulated_client.ts";
import type { Scenario, SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { Troubles } from "../faults/fault_injector.ts";

/** Each of these partitions has one producer. */
const WRITTEN: readonly Place[] = [{ topic: "a", partition: 0 }, { topic: "a", partition: 1 }];

/** Transactions copy the first written partition to this one. */
const COPY: Place = { topic: "b", partition: 0 };

const REASSIGNED: readonly Place[] = [
  ...WRITTEN,
  COPY,
  { topic: "__consumer_offsets", partition: 0 },
  { topic: "__transaction_state", partition: 0 },
];

const LOADING_MS_MAX = 30;

export const transactionScenario: Scenario = async (cluster, faults, kinds) => {
  const { world } = cluster;
  cluster.start({}, LOADING_MS_MAX);
  const producers = WRITTEN.map((place, i) => new Producer(cluster.newClient(), `p${i}`, place));
  const readers = [...WRITTEN, COPY].map((place) =>
    new Reader(cluster.newClient(), place, world.chance(50))
  );
  // Both have the same transactional id, and fence each other until one dies.
  const copiers = [Infinity, world.between(0, 5)].map((transactions) =>
    new Copier(cluster.newClient(), cluster.newClient(), WRITTEN[0], COPY, transactions)
  );
  const keeper = new OffsetKeeper(cluster.newClient(), "keepers", WRITTEN[0]);
  const ownership = new Ownership(world);
  const members = ["one", "two"].map((name) =>
    new GroupMember(cluster.newClient(), ownership, name, WRITTEN[0].topic)
  );
  let isOver = false;
  let isWritten = false;
  const running = [...producers, ...readers, keeper, ...members]
    .map((each) => world.watch(each.run(() => isOver)));
  const copying = copiers.map((each) => world.watch(each.run(() => isWritten)));
  await new Troubles(cluster, REASSIGNED, kinds).run(faults);
  await cluster.heal();
  isOver = true;
  await Promise.all(running);
  isWritten = true;
  await Promise.all(copying);
  const acknowledged = producers.map((producer) => producer.acknowledged);
  for (const [i, reader] of readers.entries()) {
    await checkConsumed(cluster, reader, acknowledged[i] ?? acknowledged[0]);
  }
  // Transactions that time out still write markers.
  await cluster.untilIdle();
  cluster.invariants.checkEnd();
};

/** Checks that a consumer that ran during the faults, and a new one, read exactly the acknowledged records. */
export async function checkConsumed(
  cluster: SimulatedCluster,
  consumer: Reader,
  acknowledged: readonly string[],
): Promise<void> {
  const { place } = consumer;
  const later = new Reader(cluster.newClient(), place, true);
  const end = await new Reader(cluster.newClient(), place, false).whereItEnds();
  for (const reader of [consumer, later]) {
    await reader.readUntil(end);
    // A read_uncommitted consumer also receives the records of aborted transactions.
    if (place === COPY && !reader.isCommitted) continue;
    const found = reader.records.map(({ value }) => value);
    const i = acknowledged.findIndex((value, i) => value !== found[i]);
    if (i < 0 && found.length === acknowledged.length) continue;
    throw new BrokenPromiseError(
      `${place.topic}-${place.partition}: ${acknowledged.length} records were acknowledged, and ` +
        `${found.length} are read; from ${i} on they are ${found.slice(i, i + 3)} ` +
        `instead of ${acknowledged.slice(i, i + 3)}`,
    );
  }
}
