/** Runs the Java workloads of `produce` and `consume` over TLS. */
import { testdataPath } from "../../lib/testing/testdata.ts";
import { fillPageCache } from "../page_cache.ts";
import { consumerPerformance, producerPerformance } from "../loads/performance_tools.ts";
import { atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import { overTls } from "./over_tls.ts";
import { inRounds, type Part, scaled, withBrokers, withCpu } from "./part.ts";

const RECORD_BYTES = 1024;
const RECORDS = 1_000_000;

const THROUGHPUT_MIN = 1;
const CPU_MAX = 0.7;

const CLIENT = [
  "security.protocol=SSL",
  "ssl.truststore.type=PEM",
  `ssl.truststore.location=${testdataPath("tls/ca.crt")}`,
];

export const tls: Part = async (context) => {
  const results = new Results(
    "TLS",
    "ProducerPerformance and ConsumerPerformance over TLS 1.3, with 1 KiB records and one " +
      "partition. CPU is the broker's CPU time.",
  );
  const { encrypted, portOf } = overTls(context);
  const recordCount = scaled(context, RECORDS);
  const bytes = recordCount * RECORD_BYTES;
  await withBrokers(encrypted, async (running) => {
    await inRounds(context, running, async (broker, round, isMeasured) => {
      await fillPageCache(context.directory);
      const topic = `tls-${round}`;
      await broker.createTopic(topic);
      const address = `127.0.0.1:${portOf(broker)}`;
      const load = { topic, recordCount, recordBytes: RECORD_BYTES, acks: "all" } as const;
      const measured = {
        produce: await withCpu(
          broker,
          bytes,
          () => producerPerformance(context.kafka, { address }, { ...load, client: CLIENT }),
        ),
        consume: await withCpu(
          broker,
          bytes,
          () => consumerPerformance(context.kafka, { address }, topic, recordCount, CLIENT),
        ),
      };
      await broker.deleteTopic(topic);
      if (!isMeasured) return;
      for (const [name, { result, cpuPerGib }] of Object.entries(measured)) {
        const throughput = { name, unit: "MB/s", target: atLeastOfKafka(THROUGHPUT_MIN) };
        results.record(throughput, broker.name, result);
        const target = atMostOfKafka(CPU_MAX);
        results.record(
          { name: `${name}: CPU`, unit: "s/GiB", digits: 2, target },
          broker.name,
          cpuPerGib,
        );
      }
    });
  });
  return results;
};
