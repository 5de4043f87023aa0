/**
 * Measures the time from launch to the first Metadata response, and until all partitions are
 * online. It covers a few empty partitions, and many partitions with data after `kill -9`.
 */
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import {
  atMost,
  atMostOfKafka,
  below,
  both,
  type Figure,
  KAFKA,
  median,
  Results,
  type Target,
} from "../results.ts";
import {
  createPreparedDirectory,
  inRounds,
  type Load,
  type Part,
  type PartContext,
  scaled,
  selectedLoads,
  withoutWarmup,
} from "./part.ts";

const FEW = 10;
const MANY = 2000;
const TOPIC = "startup";

/** Each round takes the median of this many starts of Takhin, to resolve a change of a few percent. */
const TAKHIN_STARTS = 5;

/** The initial size of each partition, and the bytes appended before each kill. */
const PARTITION_BYTES = 64 * 1024;
const MORE_BYTES = 4 * 1024;

/** The target for the first Metadata response, relative to Kafka. */
const START_MAX = atMostOfKafka(0.2);

const within = (seconds: number) => below(seconds * 1000, `under ${seconds} s`);

const figure = (name: string, target?: Target): Figure => ({ name, unit: "ms", digits: 0, target });

const FIRST_RESPONSE: Figure = {
  ...figure(`${FEW} partitions, empty: first Metadata response`, both(START_MAX, within(1))),
  change: atMost(1.05),
};
const AFTER_KILL = figure(
  `${MANY} partitions, after kill -9: first Metadata response`,
  within(5),
);
const ONLINE_AFTER_KILL = figure(`${MANY} partitions, after kill -9: all partitions online`);

const MANY_NOTE =
  ` Each of the ${MANY} partitions holds ${PARTITION_BYTES / 1024} KiB, and another ` +
  `${MORE_BYTES / 1024} KiB is appended before each kill.`;

interface Stopped {
  readonly kind: BrokerKind;
  readonly directory: string;
}

/** Starts each broker, creates and fills a topic, and ends the broker with `method`. */
async function withTopic(
  context: PartContext,
  partitions: number,
  bytesEach: number,
  method: "stop" | "kill",
): Promise<Stopped[]> {
  const stopped = [];
  for (const kind of context.brokers) {
    const directory = await createPreparedDirectory(context, kind);
    const broker = await Broker.start(kind, directory);
    await broker.createTopic(TOPIC, partitions);
    await fillTopic(broker, TOPIC, partitions, bytesEach);
    await broker[method]();
    stopped.push({ kind, directory });
  }
  return stopped;
}

export const startup: Part = async (context) => {
  const results = new Results(
    "Startup",
    "Time from process launch, with warm caches." + (context.quick ? "" : MANY_NOTE),
  );
  for (const { measure } of selectedLoads(context, LOADS)) await measure(context, results);
  return results;
};

interface StartLoad extends Load {
  readonly measure: (context: PartContext, results: Results) => Promise<void>;
}

const LOADS: readonly StartLoad[] = [
  { name: `${FEW} partitions`, measure: startWithFew, essential: true },
  { name: `${MANY} partitions`, measure: startWithMany },
];

async function startWithFew(context: PartContext, results: Results): Promise<void> {
  const stopped = await withTopic(context, FEW, 0, "stop");
  await inRounds(withoutWarmup(context), stopped, async ({ kind, directory }) => {
    const times: number[] = [];
    while (times.length < (kind.name === KAFKA ? 1 : TAKHIN_STARTS)) {
      const broker = await Broker.start(kind, directory);
      await broker.stop();
      times.push(broker.startMs);
    }
    results.record(FIRST_RESPONSE, kind.name, median(times));
  });
  for (const { directory } of stopped) await Deno.remove(directory, { recursive: true });
}

async function startWithMany(context: PartContext, results: Results): Promise<void> {
  const partitions = scaled(context, MANY);
  const stopped = await withTopic(context, partitions, PARTITION_BYTES, "kill");
  await inRounds(withoutWarmup(context), stopped, async ({ kind, directory }) => {
    const broker = await Broker.start(kind, directory);
    results.record(AFTER_KILL, kind.name, broker.startMs);
    results.record(ONLINE_AFTER_KILL, kind.name, await broker.waitUntilOnline([TOPIC], partitions));
    await fillTopic(broker, TOPIC, partitions, MORE_BYTES);
    await broker.kill();
  });
}
