/** A part of the benchmark beside Kafka: what it gets, and rounds in which the brokers take turns. */
import { joinPath } from "../../lib/fs/files.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { cpuSeconds } from "../brokers/process_use.ts";
import type { Results } from "../results.ts";

export interface PartContext {
  /** What is measured, in the order in which they take turns. */
  readonly brokers: readonly BrokerKind[];
  /** Kafka's tools. */
  readonly kafka: Kafka;
  readonly rounds: number;
  /** Rounds before them that do not count. */
  readonly warmupRounds: number;
  /** An empty folder, removed afterwards. */
  readonly folder: string;
  /** Only what is essential. */
  readonly brief: boolean;
  /** How much of each load is done: 1 for all of it. */
  readonly scale: number;
  /** Only loads whose name contains this. */
  readonly only: string;
  /** How long the soak is. */
  readonly soakMinutes: number;
  /** Brokers that run already, for all parts of a short run. */
  readonly running?: readonly Broker[];
}

export type Part = (context: PartContext) => Promise<Results>;

/** One of several things that a part measures. */
export interface Load {
  /** How its rows begin. */
  readonly name: string;
  /** Part of the short form. */
  readonly essential?: true;
}

export const MB = 1_000_000;
export const MIB = 1024 ** 2;
export const GIB = 1024 ** 3;

/** How many records, and how long, on the scale of this run. */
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

/** The loads that are asked for. */
export function chosen<L extends Load>({ brief, only }: PartContext, loads: readonly L[]): L[] {
  return loads.filter(({ name, essential }) => (!brief || essential) && name.includes(only));
}

/** An empty folder for whatever a kind of broker is to have. */
export async function emptyFolder(context: PartContext, { name }: BrokerKind): Promise<string> {
  const folder = joinPath(context.folder, name);
  await Deno.mkdir(folder);
  return folder;
}

/** A fresh, prepared folder for a broker. */
export async function preparedFolder(context: PartContext, kind: BrokerKind): Promise<string> {
  const folder = await emptyFolder(context, kind);
  await kind.prepare(folder);
  return folder;
}

/** Runs something while every broker runs in a folder of its own; stops and removes them after. */
export async function withBrokers(
  context: PartContext,
  use: (brokers: readonly Broker[]) => Promise<void>,
): Promise<void> {
  if (context.running !== undefined) return await use(context.running);
  const running: Broker[] = [];
  const folders: string[] = [];
  try {
    for (const kind of context.brokers) {
      const folder = await preparedFolder(context, kind);
      folders.push(folder);
      running.push(await Broker.start(kind, folder));
    }
    await use(running);
  } finally {
    for (const broker of running) await broker.stop();
    for (const folder of folders) await Deno.remove(folder, { recursive: true });
  }
}

/**
 * Gives every broker its turn in every round. Each round begins with another broker, so that none
 * always comes after the same. Rounds before the first are to warm up: what they measure does not count.
 */
export async function inRounds<B>(
  { rounds, warmupRounds }: Pick<PartContext, "rounds" | "warmupRounds">,
  brokers: readonly B[],
  turn: (broker: B, round: number, counts: boolean) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < warmupRounds + rounds; round++) {
    for (let i = 0; i < brokers.length; i++) {
      await turn(brokers[(i + round) % brokers.length], round, round >= warmupRounds);
    }
  }
}

/**
 * Gives every broker its turn in every round, each time one that was just started. The brokers of a short
 * run have one turn, and are not started again.
 */
export async function inRoundsAnew(
  context: PartContext,
  turn: (broker: Broker) => Promise<void>,
): Promise<void> {
  if (context.running !== undefined) {
    for (const broker of context.running) await turn(broker);
    return;
  }
  const once = { rounds: context.rounds, warmupRounds: 0 };
  await inRounds(once, context.brokers, async (kind) => {
    await withBrokers({ ...context, brokers: [kind] }, ([broker]) => turn(broker));
  });
}

/** Runs a load. Returns its result and the broker's CPU seconds per GiB of `bytes`. */
export async function withCpu<T>(
  broker: Broker,
  bytes: number,
  load: () => Promise<T>,
): Promise<{ result: T; cpuPerGib: number }> {
  const before = cpuSeconds(broker.pid);
  const result = await load();
  return { result, cpuPerGib: (cpuSeconds(broker.pid) - before) / (bytes / GIB) };
}

export const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
