/** Measures the rate of Produce requests that contain a single record. */
import { produceClosedLoop } from "../loads/generator.ts";
import { atLeastOfKafka, Results } from "../results.ts";
import { inRounds, type Part, scaledTime, withWarmBrokers } from "./part.ts";

const CONNECTIONS = 50;
const RECORD_BYTES = 100;
const REQUESTS_MIN = 1.5;

export const unbatched: Part = async (context) => {
  const time = scaledTime(context, { warmupSeconds: 1, seconds: 4 });
  const results = new Results(
    "Unbatched requests",
    `${CONNECTIONS} connections produce to one partition for ${time.seconds} s. Each has one ` +
      `request in flight, with a single ${RECORD_BYTES} B record.`,
  );
  await withWarmBrokers(context, async (brokers) => {
    await inRounds(context, brokers, async (broker, round, isMeasured) => {
      const topic = `unbatched-${round}`;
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
        acks: -1,
      });
      await broker.deleteTopic(topic);
      if (!isMeasured) return;
      const figure = {
        name: "acks=all",
        unit: "1/s",
        digits: 0,
        target: atLeastOfKafka(REQUESTS_MIN),
      };
      results.record(figure, broker.name, requestsPerSecond);
    });
  });
  return results;
};
