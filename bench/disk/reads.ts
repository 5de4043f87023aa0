/** Measures a producer's latency while a lagging consumer reads uncached data from a slow disk. */
import { joinPath } from "../../lib/fs/files.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { Broker } from "../brokers/broker.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { consumeFromStart } from "../loads/generator.ts";
import { PROBE_NOTE, ProducerProbe } from "../loads/producer_probe.ts";
import { dropFromCache } from "../page_cache.ts";
import { inRounds, MB, MIB, type Part, scaledSeconds, withBrokers } from "../parts/part.ts";
import { warmUp } from "../parts/warm_up.ts";
import { atLeast, atMostOfKafka, type Figure, Results } from "../results.ts";
import { Throttle } from "./throttle.ts";

const DISK_BYTES_PER_SECOND = 40 * MB;
const ALONE_SECONDS = 3;
const READ_SECONDS = 5;
const TOPIC = "lagging";
/** Keeps the consumer away from the end of the log, which a broker may hold in its own memory. */
const UNREAD_BYTES = 128 * MIB;

const milliseconds = (name: string): Figure => ({ name, unit: "ms", digits: 2 });
const ALONE = milliseconds("producer p99, alone");
const DURING = { ...milliseconds("producer p99, with the consumer"), target: atMostOfKafka(1) };
const LONGEST = milliseconds("producer max, with the consumer");
const SHARE: Figure = {
  name: "consumer throughput, share of the disk's rate",
  unit: "%",
  better: "higher",
  target: atLeast(90),
};
const FROM_DISK: Figure = { name: "read from the disk", unit: "MB/s", better: "neither" };

async function evict({ directory }: Broker): Promise<void> {
  const log = joinPath(directory, `data/${TOPIC}-0`);
  for await (const { name } of Deno.readDir(log)) await dropFromCache(joinPath(log, name));
}

export const slowReads: Part = async (context) => {
  const throttled = () => new Throttle(context.directory, "read", DISK_BYTES_PER_SECOND);
  throttled()[Symbol.dispose](); // Fail before any broker starts.
  const seconds = scaledSeconds(context, READ_SECONDS);
  const results = new Results(
    "Slow disk: reads",
    `A cgroup limits the broker's disk reads to ${DISK_BYTES_PER_SECOND / MB} MB/s. For ` +
      `${seconds} s, one consumer reads a partition that was evicted from the page cache, in ` +
      `1 MiB fetches. ${PROBE_NOTE}`,
  );
  await withBrokers(context, async (brokers) => {
    await warmUp(context, brokers);
    for (const broker of brokers) {
      await broker.createTopic(TOPIC, 1, { "retention.ms": "-1" });
      await fillTopic(broker, TOPIC, 1, seconds * DISK_BYTES_PER_SECOND + UNREAD_BYTES);
    }
    await inRounds(context, brokers, async (broker, _round, isMeasured) => {
      await evict(broker);
      using throttle = throttled();
      throttle.add(broker.pid);
      await using probe = await ProducerProbe.start(broker);
      const alone = await probe.during(() => sleep(scaledSeconds(context, ALONE_SECONDS) * 1000));
      let consumed = 0;
      const during = await probe.during(async () => {
        const load = { port: broker.port, topics: [TOPIC], seconds };
        consumed = (await consumeFromStart(load)).megabytesPerSecond * MB;
      });
      if (!isMeasured) return;
      results.record(ALONE, broker.name, alone.p99Ms);
      results.record(DURING, broker.name, during.p99Ms);
      results.record(LONGEST, broker.name, during.maxMs);
      results.record(SHARE, broker.name, consumed / DISK_BYTES_PER_SECOND * 100);
      results.record(FROM_DISK, broker.name, throttle.submittedBytes() / seconds / MB);
    });
  });
  return results;
};
