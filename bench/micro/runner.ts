/**
 * Runs microbenchmarks. The cases of a group are interleaved in each round, so that background
 * noise affects them equally, and the median round is reported. It measures this process's CPU
 * time, which excludes other processes.
 */
import process from "node:process";
import { median } from "../results.ts";

export interface MicroCase {
  readonly name: string;
  /** The bytes processed per call, or 0 if throughput is not meaningful. */
  readonly bytes: number;
  /** Called before each round, outside the measured time. */
  readonly before?: () => void;
  /** The code to measure. Its result is stored, so that the compiler cannot eliminate the call. */
  readonly run: () => unknown;
}

/** Cases that are compared with each other. */
export interface MicroGroup {
  readonly name: string;
  readonly cases: readonly MicroCase[];
  /** Releases the resources of the cases. */
  readonly close?: () => void;
}

export interface MicroResult {
  readonly group: string;
  readonly name: string;
  readonly bytes: number;
  readonly nanoseconds: number;
}

/** How long each case runs per round, and during warm-up. */
const ROUND_MS = 30;
const WARMUP_MS = 100;

const NS_PER_MS = 1e6;
const US_PER_MS = 1e3;

/** Returns the user and system CPU time of this process. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / US_PER_MS;
}

/** Stores results to prevent dead-code elimination. */
const sink: { last?: unknown } = {};

/** Runs a case for about `ms` milliseconds. Returns the nanoseconds per call. */
function time({ run, before }: MicroCase, ms: number, callsPerClockRead: number): number {
  before?.();
  const startMs = cpuMs();
  let calls = 0;
  let elapsed = 0;
  do {
    for (let i = 0; i < callsPerClockRead; i++) sink.last = run();
    calls += callsPerClockRead;
    elapsed = cpuMs() - startMs;
  } while (elapsed < ms);
  return elapsed * NS_PER_MS / calls;
}

/** The approximate interval between clock reads. */
const CLOCK_READ_INTERVAL_NS = 100_000;

export function runGroup(group: MicroGroup, rounds: number): MicroResult[] {
  const runs = group.cases.map((each) => {
    time(each, WARMUP_MS / 2, 1);
    const ns = time(each, WARMUP_MS / 2, 1);
    const callsPerClockRead = Math.max(1, Math.round(CLOCK_READ_INTERVAL_NS / ns));
    return { each, callsPerClockRead, samples: [] as number[] };
  });
  for (let round = 0; round < rounds; round++) {
    for (const { each, callsPerClockRead, samples } of runs) {
      samples.push(time(each, ROUND_MS, callsPerClockRead));
    }
  }
  group.close?.();
  return runs.map(({ each: { name, bytes }, samples }) => ({
    group: group.name,
    name,
    bytes,
    nanoseconds: median(samples),
  }));
}
