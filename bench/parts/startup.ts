/**
 * Measures the time from launch to the first Metadata response, and until all partitions are
 * online. It covers a few empty partitions, and many partitions with data after a clean shutdown
 * and after `kill -9`.
 */
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { atMostOfKafka, below, both, type Figure, Results, type Target } from "../results.ts";
import {
  createPreparedDirectory,
  inRounds,
  type Load,
  type Part,
  type PartContext,
  selectedLoads,
} from "./part.ts";

const FEW = 10;
const MANY = 2000;
const TOPIC = "startup";

/** The initial size of each partition, and the bytes appended before each kill. */
const PARTITION_BYTES = 64 * 1024;
const MORE_BYTES = 4 * 1024;

/** The target for the first Metadata response, relative to Kafka. */
const START_MAX = atMostOfKafka(0.2);

const within = (seconds: number) => below(seconds * 1000, `under ${seconds} s`);

const figure = (name: string, target?: Target): Figure => ({ name, unit: "ms", digits: 0, target });

const FIRST_RESPONSE = figure(
  `${FEW} partitions, empty: first Metadata response`,
  both(START_MAX, within(1)),
);
const AFTER_STOP = figure(
  `${MANY} partitions, after a clean shutdown: first Metadata response`,
  within(2),
);
const ONLINE_AFTER_STOP = figure(
  `${MANY} partitions, after a clean shutdown: all partitions online`,
);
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

/** Starts each broker, creates and fills a topic, and shuts the broker down gracefully. */
async function withTopic(
  context: PartContext,
  partitions: number,
  bytesEach: number,
): Promise<Stopped[]> {
  const stopped = [];
  for (const kind of context.brokers) {
    const directory = await createPreparedDirectory(context, kind);
    const broker = await Broker.start(kind, directory);
    await broker.createTopic(TOPIC, partitions);
    await fillTopic(broker, TOPIC, partitions, bytesEach);
    await broker.stop();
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
  const stopped = await withTopic(context, FEW, 0);
  await inRounds(context, stopped, async ({ kind, directory }, _round, isMeasured) => {
    const broker = await Broker.start(kind, directory);
    await broker.stop();
    if (isMeasured) results.record(FIRST_RESPONSE, kind.name, broker.startMs);
  });
  for (const { directory } of stopped) await Deno.remove(directory, { recursive: true });
}

async function startWithMany(context: PartContext, results: Results): Promise<void> {
  const stopped = await withTopic(context, MANY, PARTITION_BYTES);
  await inRounds(context, stopped, async ({ kind, directory }, _round, isMeasured) => {
    const record = (figure: Figure, ms: number) => {
      if (isMeasured) results.record(figure, kind.name, ms);
    };
    const clean = await Broker.start(kind, directory);
    record(AFTER_STOP, clean.startMs);
    record(ONLINE_AFTER_STOP, await clean.waitUntilOnline([TOPIC], MANY));
    await fillTopic(clean, TOPIC, MANY, MORE_BYTES);
    await clean.kill();
    const unclean = await Broker.start(kind, directory);
    record(AFTER_KILL, unclean.startMs);
    record(ONLINE_AFTER_KILL, await unclean.waitUntilOnline([TOPIC], MANY));
    await unclean.stop();
  });
}
