/**
 * The context of a part that compares Takhin with Kafka, and helpers that alternate between the
 * brokers.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { Broker, type BrokerKind, type Configs } from "../brokers/broker.ts";
import type { Kafka } from "../brokers/kafka.ts";
import type { Results } from "../results.ts";

export interface PartContext {
  /** The brokers to measure, in the order of the first round. */
  readonly brokers: readonly BrokerKind[];
  /** Provides Kafka's command-line tools. */
  readonly kafka: Kafka;
  readonly rounds: number;
  /** The number of unmeasured rounds that run first. */
  readonly warmupRounds: number;
  /** An empty directory that is removed afterward. */
  readonly directory: string;
  /** Set in a quick run, which includes only the essential workloads. */
  readonly quick: boolean;
  /** The scale factor for each workload. 1 is the full size. */
  readonly scale: number;
  /** Selects the workloads whose name contains this string. */
  readonly only: string;
  readonly soakMinutes: number;
  readonly overloadMinutes: number;
  readonly faultMinutes: number;
  readonly failoverPartitions: number;
  /** Set if `faults` and `failover` run their clusters at the same time. */
  readonly concurrent: boolean;
  /** Additional librdkafka configs for the main producers of the `faults` part. */
  readonly producerConfigs: Configs;
  /** Returns warmed-up brokers that consecutive parts share. Parts must delete their topics. */
  readonly warmBrokers: () => Promise<readonly Broker[]>;
  /** Use this during a write-heavy measurement; see `page_cache.ts`. */
  readonly supplyWarmMemory: () => Disposable | null;
}

export type Part = (context: PartContext) => Promise<Results>;

/** One workload of a part. */
export interface Load {
  /** The prefix of its row names. */
  readonly name: string;
  /** Set if the workload is included in a quick run. */
  readonly essential?: true;
}

/** The length of a round whose result is in the summary. Shorter ones miss writeback and major GCs. */
export const HEADLINE_SECONDS = 20;

export const MB = 1_000_000;
export const MIB = 1024 ** 2;
export const GIB = 1024 ** 3;

/** Applies the run's scale factor to a count or a duration. */
export const scaled = ({ scale }: PartContext, count: number): number => Math.ceil(count * scale);

export interface Time {
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** Applies the run's scale factor to a duration, and rounds up to tenths of a second. */
export const scaledSeconds = ({ scale }: PartContext, seconds: number): number =>
  Math.ceil(seconds * scale * 10) / 10;

export const scaledTime = (context: PartContext, { warmupSeconds, seconds }: Time): Time => ({
  warmupSeconds: scaledSeconds(context, warmupSeconds),
  seconds: scaledSeconds(context, seconds),
});

/** For workloads that start new processes, or whose code an earlier workload has warmed up. */
export const withoutWarmup = (context: PartContext): PartContext => ({
  ...context,
  warmupRounds: 0,
});

/** Returns the workloads that the command line selects. */
export function selectedLoads<L extends Load>(
  { quick, only }: PartContext,
  loads: readonly L[],
): L[] {
  return loads.filter(({ name, essential }) => (!quick || essential) && name.includes(only));
}

/** Creates an empty directory named after the broker. */
export async function createEmptyDirectory(
  context: PartContext,
  { name }: BrokerKind,
): Promise<string> {
  const directory = joinPath(context.directory, name);
  await Deno.mkdir(directory);
  return directory;
}

/** Creates and formats a directory for a broker. */
export async function createPreparedDirectory(
  context: PartContext,
  kind: BrokerKind,
): Promise<string> {
  const directory = await createEmptyDirectory(context, kind);
  await kind.prepare(directory);
  return directory;
}

/**
 * Starts each broker in a separate directory and calls `use`. Then stops the brokers and removes
 * their directories.
 */
export async function withBrokers(
  context: PartContext,
  use: (brokers: readonly Broker[]) => Promise<void>,
): Promise<void> {
  const running: Broker[] = [];
  const directories: string[] = [];
  try {
    for (const kind of context.brokers) {
      const directory = await createPreparedDirectory(context, kind);
      directories.push(directory);
      running.push(await Broker.start(kind, directory));
    }
    await use(running);
  } finally {
    for (const broker of running) await broker.stop();
    for (const directory of directories) await Deno.remove(directory, { recursive: true });
  }
}

/**
 * Calls `measure` for each broker in each round. The order rotates, so that no broker always runs
 * first. `isMeasured` is false in warm-up rounds.
 */
export async function inRounds<B>(
  { rounds, warmupRounds }: Pick<PartContext, "rounds" | "warmupRounds">,
  brokers: readonly B[],
  measure: (broker: B, round: number, isMeasured: boolean) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < warmupRounds + rounds; round++) {
    for (let i = 0; i < brokers.length; i++) {
      await measure(brokers[(i + round) % brokers.length], round, round >= warmupRounds);
    }
  }
}

/** Like `inRounds()`, but starts a new broker process for each call. */
export function inRoundsWithFreshBrokers(
  context: PartContext,
  measure: (broker: Broker, round: number) => Promise<void>,
): Promise<void> {
  return inRounds(
    withoutWarmup(context),
    context.brokers,
    (kind, round) =>
      withBrokers({ ...context, brokers: [kind] }, ([broker]) => measure(broker, round)),
  );
}

/** Calls `use` with the shared, warmed-up brokers. */
export async function withWarmBrokers(
  context: PartContext,
  use: (brokers: readonly Broker[]) => Promise<void>,
): Promise<void> {
  await use(await context.warmBrokers());
}
