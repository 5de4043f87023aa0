/** Measures the throughput of Java share consumers, and the broker's CPU time per record. */
import { joinPath } from "../../lib/fs/files.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { cpuSeconds } from "../brokers/process_usage.ts";
import {
  inRounds,
  type Load,
  type Part,
  scaled,
  scaledSeconds,
  selectedLoads,
  withBrokers,
} from "../parts/part.ts";
import { lastMatch } from "../programs.ts";
import { atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import { configureGroups, produceBatches, RECORD_BYTES, withShareSettings } from "./setup.ts";

const PROGRAM = joinPath(PROJECT, "bench/share/ShareLoad.java");
const SECONDS_MAX = 8;

/** With the default of 50 MiB, Kafka is many times slower as long as there is a backlog. */
const FETCH_LIMIT = "fetch.max.bytes=1048576";

interface ShareLoad extends Load {
  readonly consumers: number;
  readonly batchRecords: number;
  readonly recordCount: number;
  readonly properties: readonly string[];
}

const BATCHED = { batchRecords: 150, recordCount: 6_000_000, properties: [FETCH_LIMIT] };

const LOADS: readonly ShareLoad[] = [
  { name: "1 consumer", consumers: 1, ...BATCHED },
  { name: "4 consumers", consumers: 4, ...BATCHED },
  {
    name: "job queue, 4 consumers",
    consumers: 4,
    batchRecords: 1,
    recordCount: 400_000,
    properties: [FETCH_LIMIT, "share.acquire.mode=record_limit", "max.poll.records=10"],
  },
];

export const shareThroughput: Part = async (context) => {
  const seconds = scaledSeconds(context, SECONDS_MAX);
  const results = new Results(
    "Share groups",
    `Java share consumers accept records of ${RECORD_BYTES} B from one partition, for ${seconds} s ` +
      `or until it ends. The batches have ${BATCHED.batchRecords} records. The client has its ` +
      `defaults, except for ${FETCH_LIMIT}, which helps Kafka. ` +
      "In the job queue, each batch has one record, and each poll acquires exactly 10. " +
      "Throughput is that of the second half of a run, and CPU time that of the entire run.",
  );
  await withBrokers(withShareSettings(context), async (brokers) => {
    const byBatch = Map.groupBy(selectedLoads(context, LOADS), (load) => load.batchRecords);
    for (const [batchRecords, loads] of byBatch) {
      const topic = `share-${batchRecords}`;
      const recordCount = scaled(context, loads[0].recordCount);
      for (const broker of brokers) {
        await broker.createTopic(topic);
        await produceBatches(broker, topic, recordCount, batchRecords);
      }
      for (const { name, consumers, properties } of loads) {
        const rate = { name, unit: "1/s", digits: 0, target: atLeastOfKafka(1.3) };
        const cpu = { name: `${name}: CPU`, unit: "us/record", digits: 2 };
        await inRounds(context, brokers, async (broker, round, isMeasured) => {
          const groupId = `${topic}-${consumers}-${round}`;
          await configureGroups(broker, [groupId]);
          const before = cpuSeconds(broker.pid);
          const args = [broker.address, topic, groupId, consumers, recordCount, seconds];
          const output = await context.kafka.program(PROGRAM, [...args.map(String), ...properties]);
          const [, records, perSecond] = lastMatch(
            "ShareLoad",
            output,
            /(\d+) records, (\d+) per/g,
          );
          if (!isMeasured) return;
          const cpuUs = (cpuSeconds(broker.pid) - before) * 1e6 / Number(records);
          results.record(rate, broker.name, Number(perSecond));
          results.record({ ...cpu, target: atMostOfKafka(0.5) }, broker.name, cpuUs);
        });
      }
      for (const broker of brokers) await broker.deleteTopic(topic);
    }
  });
  return results;
};
