/** Measures the time and memory needed to create a topic with 1,000 partitions. */
import { memoryUsage } from "../brokers/process_usage.ts";
import { Results } from "../results.ts";
import { inRounds, type Part, withBrokers } from "./part.ts";

const PARTITIONS = 1000;
const MIB = 1024 * 1024;

export const partitions: Part = async (context) => {
  const results = new Results(
    "Many partitions",
    `Creates a topic with ${PARTITIONS} partitions. The time runs from the request until all ` +
      "partitions respond to ListOffsets.",
  );
  await withBrokers(context, async (brokers) => {
    await inRounds(context, brokers, async (broker, round, isMeasured) => {
      const topic = `partitions-${round}`;
      const bytesBefore = memoryUsage(broker.pid).residentBytes;
      const startMs = performance.now();
      await broker.createTopic(topic, PARTITIONS);
      const createMs = performance.now() - startMs;
      const added = (memoryUsage(broker.pid).residentBytes - bytesBefore) / MIB;
      await broker.deleteTopic(topic);
      if (!isMeasured) return;
      results.record(
        { name: "create", unit: "ms", digits: 0 },
        broker.name,
        createMs,
      );
      results.record({ name: "resident memory added", unit: "MiB" }, broker.name, added);
    });
  });
  return results;
};
