/**
 * In-process microbenchmarks: codec, checksum, records, log, recovery, offsets and
 * ACLs.
 */
import { codecGroups } from "./micro/codec.ts";
import { logGroups } from "./micro/log.ts";
import { offsetGroups } from "./micro/offsets.ts";
import { recordGroups } from "./micro/records.ts";
import { recoveryGroups } from "./micro/recovery.ts";
import { authorizationGroups } from "./micro/authorization.ts";
import { type MicroResult, runGroup } from "./micro/runner.ts";
import { table } from "./report/section.ts";
import type { TextSection } from "./result_types.ts";

/** Microbenchmarks are noisier and faster than broker benchmarks, so they run more rounds. */
const ROUNDS_MULTIPLIER = 2;

const NS_PER_US = 1000;

function row({ group, name, bytes, nanoseconds }: MicroResult): string[] {
  const time = nanoseconds < NS_PER_US
    ? `${nanoseconds.toFixed(0)} ns`
    : `${(nanoseconds / NS_PER_US).toFixed(nanoseconds < 100 * NS_PER_US ? 2 : 0)} us`;
  // Bytes per nanosecond equal gigabytes per second.
  return [group, name, time, bytes === 0 ? "" : (bytes / nanoseconds).toFixed(2)];
}

export async function microResults(rounds: number): Promise<TextSection> {
  const directory = await Deno.makeTempDir({ prefix: "takhin_bench_" });
  try {
    const rows: string[][] = [];
    const groups = [
      ...codecGroups(),
      ...recordGroups(),
      ...logGroups(directory),
      ...recoveryGroups(directory),
      ...offsetGroups(),
      ...authorizationGroups(),
    ];
    for (const group of groups) {
      rows.push(...runGroup(group, rounds * ROUNDS_MULTIPLIER).map(row));
    }
    const text = "CPU time per call, measured in one process.\n\n" +
      table(["benchmark", "variant", "time", "GB/s"], rows);
    return { title: "Microbenchmarks", text };
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}
