/** Runs the Java workloads of `produce` and `consume` over TLS. */
import { testdataPath } from "../../lib/testing/testdata.ts";
import { consumerPerformance, producerPerformance } from "../loads/performance_tools.ts";
import { atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import { measureTransfer, recordTransfer } from "./cpu.ts";
import { overTls } from "./over_tls.ts";
import { inRounds, type Part, scaled, withBrokers } from "./part.ts";

const RECORD_BYTES = 1024;
const RECORDS = 500_000;

const TARGETS = { throughput: atLeastOfKafka(1), cpu: atMostOfKafka(0.7) };

const CLIENT = [
  "security.protocol=SSL",
  "ssl.truststore.type=PEM",
  `ssl.truststore.location=${testdataPath("tls/ca.crt")}`,
];

export const tls: Part = async (context) => {
  const results = new Results(
    "TLS",
    "ProducerPerformance and ConsumerPerformance over TLS 1.3, with 1 KiB records and one " +
      "partition.",
  );
  const { encrypted, portOf } = overTls(context);
  const recordCount = scaled(context, RECORDS);
  const bytes = recordCount * RECORD_BYTES;
  await withBrokers(encrypted, async (running) => {
    await inRounds(context, running, async (broker, round, isMeasured) => {
      using _memory = context.supplyWarmMemory();
      const topic = `tls-${round}`;
      await broker.createTopic(topic);
      const address = `127.0.0.1:${portOf(broker)}`;
      const load = { topic, recordCount, recordBytes: RECORD_BYTES, acks: "all" } as const;
      const measured = {
        produce: await measureTransfer(
          broker,
          bytes,
          () => producerPerformance(context.kafka, { address }, { ...load, client: CLIENT }),
        ),
        consume: await measureTransfer(
          broker,
          bytes,
          () => consumerPerformance(context.kafka, { address }, topic, recordCount, CLIENT),
        ),
      };
      await broker.deleteTopic(topic);
      if (!isMeasured) return;
      for (const [name, transfer] of Object.entries(measured)) {
        recordTransfer(results, name, broker.name, transfer, TARGETS);
      }
    });
  });
  return results;
};
