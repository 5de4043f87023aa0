/**
 * How fast a log is recovered after `kill -9`: how much later the whole program serves the partition
 * than after a clean stop, when it need not look at the log. Beside reading as many bytes.
 */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { produceBatch } from "../compaction/load.ts";
import { makeBatch } from "../micro/records.ts";
import { type Measure, megabytes } from "./measure.ts";
import { rawRead } from "./raw.ts";

const TOPIC = "recovery";
/** All in one segment, which is the one that is written: after a kill it is checked as a whole. */
const LOG_BYTES = 512 << 20;
const RECORD_BYTES = 1000;
const RECORDS_PER_BATCH = 16;
const REQUESTS_AT_ONCE = 16;

async function fill(broker: Broker): Promise<void> {
  await broker.createTopic(TOPIC);
  const batch = makeBatch(RECORD_BYTES, RECORDS_PER_BATCH);
  await broker.withClient(async (client) => {
    const pending: Promise<void>[] = [];
    for (let bytes = 0; bytes < LOG_BYTES; bytes += batch.length) {
      pending.push(produceBatch(client, TOPIC, batch));
      if (pending.length >= REQUESTS_AT_ONCE) await pending.shift();
    }
    await Promise.all(pending);
  });
}

/** Starts the broker. Returns it, and after how many seconds it served the partition. */
async function start(kind: BrokerKind, folder: string): Promise<[Broker, number]> {
  const broker = await Broker.start(kind, folder);
  return [broker, await broker.untilServed([TOPIC], 1) / 1000];
}

/** The broker's folder is made below `folder`, and filled. */
export async function recoveryMeasure(kind: BrokerKind, below: string): Promise<Measure> {
  const folder = joinPath(below, "recovery");
  await Deno.mkdir(folder);
  await kind.prepare(folder);
  const first = await Broker.start(kind, folder);
  await fill(first);
  await first.stop();
  const path = joinPath(folder, `data/${TOPIC}-0/${"0".repeat(20)}.log`);
  return {
    figure: {
      name: "recovery after kill -9, beside reading from the page cache",
      unit: "MB/s",
      digits: 0,
    },
    async run() {
      const [clean, cleanSeconds] = await start(kind, folder);
      await clean.kill();
      const [unclean, uncleanSeconds] = await start(kind, folder);
      await unclean.stop();
      const { size } = systemFiles.status(path)!;
      return {
        takhin: megabytes(size, uncleanSeconds - cleanSeconds),
        raw: megabytes(size, rawRead(path, new Uint8Array(1 << 20))),
      };
    },
  };
}
