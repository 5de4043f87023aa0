/** Measures the rate of Produce requests that contain a single record. */
import { produceClosedLoop } from "../loads/generator.ts";
import { atLeastOfKafka, Results } from "../results.ts";
import { inRounds, type Load, type Part, scaledTime, selectedLoads, withBrokers } from "./part.ts";
import { warmUp } from "./warm_up.ts";

const CONNECTIONS = 50;
const RECORD_BYTES = 100;
const REQUESTS_MIN = 1.5;

interface UnbatchedLoad extends Load {
  readonly acks: 1 | -1;
}

const LOADS: readonly UnbatchedLoad[] = [
  { name: "acks=all", acks: -1, essential: true },
  { name: "acks=1", acks: 1 },
];

export const unbatched: Part = async (context) => {
  const time = scaledTime(context, { warmupSeconds: 2, seconds: 8 });
  const results = new Results(
    "Unbatched requests",
    `${CONNECTIONS} connections produce to one partition for ${time.seconds} s. Each has one ` +
      `request in flight, with a single ${RECORD_BYTES} B record.`,
  );
  await withBrokers(context, async (brokers) => {
    await warmUp(context, brokers);
    for (const { name, acks } of selectedLoads(context, LOADS)) {
      await inRounds(context, brokers, async (broker, round, isMeasured) => {
        const topic = `unbatched-${acks}-${round}`;
        await broker.createTopic(topic);
        const { requestsPerSecond } = await produceClosedLoop({
          ...time,
          port: broker.port,
          topics: [topic],
          partitions: 1,
          recordBytes: RECORD_BYTES,
          recordsPerBatch: 1,
          partitionsPerRequest: 1,
          connections: CONNECTIONS,
          inFlight: 1,
          acks,
        });
        await broker.deleteTopic(topic);
        if (!isMeasured) return;
        const figure = { name, unit: "1/s", digits: 0, target: atLeastOfKafka(REQUESTS_MIN) };
        results.record(figure, broker.name, requestsPerSecond);
      });
    }
  });
  return results;
};
