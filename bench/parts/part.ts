/**
 * The context of a part that compares Takhin with Kafka, and helpers that alternate between the
 * brokers.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { cpuSeconds } from "../brokers/process_usage.ts";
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
  /** Running brokers that all parts of a quick run share. */
  readonly running?: readonly Broker[];
}

export type Part = (context: PartContext) => Promise<Results>;

/** One workload of a part. */
export interface Load {
  /** The prefix of its row names. */
  readonly name: string;
  /** Set if the workload is included in a quick run. */
  readonly essential?: true;
}

export const MB = 1_000_000;
export const MIB = 1024 ** 2;
export const GIB = 1024 ** 3;

/** Applies the run's scale factor to a count or a duration. */
export const scaled = ({ scale }: PartContext, count: number): number => Math.ceil(count * scale);

export interface Time {
  readonly warmupSeconds: number;
  readonly seconds: number;
}

const toTenths = (seconds: number) => Math.ceil(seconds * 10) / 10;

export const scaledTime = ({ scale }: PartContext, { warmupSeconds, seconds }: Time): Time => ({
  warmupSeconds: toTenths(warmupSeconds * scale),
  seconds: toTenths(seconds * scale),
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
  if (context.running !== undefined) return await use(context.running);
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

/**
 * Like `inRounds()`, but starts a new broker process for each call. In a quick run, it calls
 * `measure` once for each shared broker instead.
 */
export async function inRoundsWithFreshBrokers(
  context: PartContext,
  measure: (broker: Broker) => Promise<void>,
): Promise<void> {
  if (context.running !== undefined) {
    for (const broker of context.running) await measure(broker);
    return;
  }
  const withoutWarmup = { rounds: context.rounds, warmupRounds: 0 };
  await inRounds(withoutWarmup, context.brokers, async (kind) => {
    await withBrokers({ ...context, brokers: [kind] }, ([broker]) => measure(broker));
  });
}

/** Runs a workload. Returns its result and the broker's CPU seconds per GiB of `bytes`. */
export async function withCpu<T>(
  broker: Broker,
  bytes: number,
  load: () => Promise<T>,
): Promise<{ result: T; cpuPerGib: number }> {
  const before = cpuSeconds(broker.pid);
  const result = await load();
  return { result, cpuPerGib: (cpuSeconds(broker.pid) - before) / (bytes / GIB) };
}

export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
