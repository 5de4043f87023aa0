/** Runs the application's input through the test driver, which has one partition and no faults. */
import { setImmediate } from "node:timers/promises";
import type { ClusterClient } from "../../../../client/cluster.ts";
import type { Topic } from "../../../../sdk/streams/mod.ts";
import { bankTopology, PAYMENTS, REGIONS, TABLES, TIERS } from "./topology.ts";
import { readRows } from "./workload.ts";

/** This process also reads the output of other parts' brokers, which block once their pipe is full. */
const RECORDS_PER_TURN = 100;

export async function referenceUpdates(cluster: ClusterClient) {
  const driver = bankTopology((payment) => Promise.resolve(payment)).test();
  const replay = async <V>(topic: Topic<string, V>) => {
    for (const [i, { key, value, timestamp }] of (await readRows(cluster, topic)).entries()) {
      if (i % RECORDS_PER_TURN === 0) await setImmediate();
      await driver.send(topic, key, value, { timestamp });
    }
  };
  await replay(REGIONS);
  await replay(TIERS);
  await replay(PAYMENTS);
  return driver.read(TABLES).map(([key, value]) => ({ key: key!, value }));
}
