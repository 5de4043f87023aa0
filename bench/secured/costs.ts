/** Measures what replication and TLS cost Takhin in bulk, for the sizing guide. */
import { inRounds, type Part, scaledTime, selectedLoads, withoutWarmup } from "../parts/part.ts";
import { Results, TAKHIN } from "../results.ts";
import { LoadedCluster } from "./loaded_cluster.ts";
import { BULK, secondsPerGib } from "./workload.ts";

const WARMUP_TIME = { warmupSeconds: 0, seconds: 9 };
const TIME = { warmupSeconds: 1, seconds: 3 };

export const securedCosts: Part = async (context) => {
  const results = new Results(
    "Cost of replication and TLS",
    `The bulk workload of "Three secured nodes", for ${scaledTime(context, TIME).seconds} s per ` +
      "round. Every setup has three nodes, and TLS includes SASL and ACLs. CPU is the sum of the " +
      "nodes, per GiB that is produced and then consumed once.",
  );
  await using plaintext = await LoadedCluster.plaintext(context, context.brokers[0]);
  await using secured = await LoadedCluster.secured(context, context.brokers[0]);
  const setups = selectedLoads(context, [
    { name: "1 replica, plaintext", cluster: plaintext, replicas: 1 },
    { name: "3 replicas, plaintext", cluster: plaintext, replicas: 3 },
    { name: "1 replica, TLS", cluster: secured, replicas: 1 },
    { name: "3 replicas, TLS", cluster: secured, replicas: 3 },
  ]);
  for (const { cluster, replicas } of setups) {
    await using _topic = await cluster.createTopic(replicas);
    await cluster.run({ ...BULK, ...scaledTime(context, WARMUP_TIME) });
  }
  await inRounds(withoutWarmup(context), setups, async ({ name, cluster, replicas }) => {
    await using _topic = await cluster.createTopic(replicas);
    using _memory = context.supplyWarmMemory();
    const { windows: [usage] } = await cluster.run({ ...BULK, ...scaledTime(context, TIME) });
    const record = (figure: string, unit: string, value: number, digits = 1) =>
      results.record({ name: `${name}: ${figure}`, unit, digits }, TAKHIN, value);
    record("records consumed", "1/s", usage.recordsPerSecond, 0);
    record("CPU", "s/GiB", secondsPerGib(usage.cores, usage));
    record("event loop CPU", "s/GiB", secondsPerGib(usage.eventLoopCores, usage));
  });
  return results;
};
