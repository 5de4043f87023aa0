/**
 * Measures log recovery throughput after `kill -9`. Recovery time is the extra time until the
 * partition is online, compared with a start after a clean shutdown, which does not scan the log.
 * The baseline is a sequential read of the same bytes.
 */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { produceBatch } from "../compaction/load.ts";
import { createBatch } from "../micro/records.ts";
import { type Measurement, megabytesPerSecond } from "./measure.ts";
import { rawRead } from "./raw.ts";

const TOPIC = "recovery";
/** The log fits in the active segment, so recovery scans all of it. */
const LOG_BYTES = 512 << 20;
const RECORD_BYTES = 1000;
const RECORDS_PER_BATCH = 16;
const IN_FLIGHT_MAX = 16;

async function fill(broker: Broker): Promise<void> {
  await broker.createTopic(TOPIC);
  const batch = createBatch(RECORD_BYTES, RECORDS_PER_BATCH);
  await broker.withClient(async (client) => {
    const pending: Promise<void>[] = [];
    for (let bytes = 0; bytes < LOG_BYTES; bytes += batch.length) {
      pending.push(produceBatch(client, TOPIC, batch));
      if (pending.length >= IN_FLIGHT_MAX) await pending.shift();
    }
    await Promise.all(pending);
  });
}

/** Starts the broker. Returns it and the seconds until the partition was online. */
async function start(kind: BrokerKind, directory: string): Promise<[Broker, number]> {
  const broker = await Broker.start(kind, directory);
  return [broker, await broker.waitUntilOnline([TOPIC], 1) / 1000];
}

/** Creates the broker's directory in `parent` and fills its log. */
export async function recoveryMeasurement(kind: BrokerKind, parent: string): Promise<Measurement> {
  const directory = joinPath(parent, "recovery");
  await Deno.mkdir(directory);
  await kind.prepare(directory);
  const first = await Broker.start(kind, directory);
  await fill(first);
  await first.stop();
  const path = joinPath(directory, `data/${TOPIC}-0/${"0".repeat(20)}.log`);
  return {
    figure: {
      name: "recovery after kill -9, vs. reading from the page cache",
      unit: "MB/s",
      digits: 0,
    },
    async run() {
      const [clean, cleanSeconds] = await start(kind, directory);
      await clean.kill();
      const [unclean, uncleanSeconds] = await start(kind, directory);
      await unclean.stop();
      const { size } = systemFiles.status(path)!;
      return {
        takhin: megabytesPerSecond(size, uncleanSeconds - cleanSeconds),
        raw: megabytesPerSecond(size, rawRead(path, new Uint8Array(1 << 20))),
      };
    },
  };
}
