/** Measures the throughput and commit latency of a transactional producer. */
import { transactionalLoad } from "../loads/transactional_load.ts";
import { atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import { inRounds, type Part, scaled, withWarmBrokers } from "./part.ts";

const LOAD = { seconds: 8, commitIntervalMs: 100, recordBytes: 1024 } as const;

const THROUGHPUT_MIN = 1.2;
const COMMIT_P99_MAX = 0.7;

export const transactions: Part = async (context) => {
  const load = { ...LOAD, seconds: scaled(context, LOAD.seconds) };
  const results = new Results(
    "Transactions",
    `One Java producer writes ${LOAD.recordBytes} B records to one partition and commits ` +
      `every ${LOAD.commitIntervalMs} ms, for ${load.seconds} s per round. A round has fewer than 100 commits, so ` +
      "its p99 is the slowest commit.",
  );
  await withWarmBrokers(context, async (brokers) => {
    await inRounds(context, brokers, async (broker, round, isMeasured) => {
      const topic = `transactions-${round}`;
      await broker.createTopic(topic);
      const transactionalId = `bench-${round}`;
      const result = await transactionalLoad(context.kafka, broker, {
        ...load,
        topic,
        transactionalId,
      });
      await broker.deleteTopic(topic);
      if (!isMeasured) return;
      const throughput = {
        name: "throughput",
        unit: "MB/s",
        target: atLeastOfKafka(THROUGHPUT_MIN),
      };
      results.record(throughput, broker.name, result.megabytesPerSecond);
      const p50 = { name: "commit p50", unit: "ms", digits: 2 };
      results.record(p50, broker.name, result.commitP50Ms);
      const p99 = {
        name: "commit p99",
        unit: "ms",
        digits: 2,
        target: atMostOfKafka(COMMIT_P99_MAX),
      };
      results.record(p99, broker.name, result.commitP99Ms);
    });
  });
  return results;
};
