/**
 * Compares the storage engine with raw disk and memory performance in the same run: appends, reads
 * from memory and files, lookups, recovery and compaction.
 */
import { joinPath } from "../lib/fs/files.ts";
import { PROJECT } from "../tests/support/processes/spawn.ts";
import { takhin } from "./brokers/takhin.ts";
import { RAW, Results, TAKHIN } from "./results.ts";
import { compactionMeasurement } from "./storage/compaction.ts";
import { indexMeasurements } from "./storage/indexes.ts";
import { logMeasurements } from "./storage/logs.ts";
import type { Measurement } from "./storage/measure.ts";
import { recoveryMeasurement } from "./storage/recovery.ts";

const NOTE =
  "One log in one process, except for recovery and compaction, which run a full node. Raw is " +
  "the same disk and memory with the same number of bytes and the same call sizes, but " +
  "without checksums, indexes or validation.";

async function measures(directory: string): Promise<Measurement[]> {
  const logs = await logMeasurements(directory);
  const file = joinPath(directory, `file-0/${"0".repeat(20)}.log`);
  return [
    ...logs,
    ...indexMeasurements(directory),
    await recoveryMeasurement(takhin(TAKHIN, PROJECT), directory),
    compactionMeasurement(directory, file),
  ];
}

/** Runs one warm-up round, followed by `rounds` measured rounds. */
export async function storageResults(rounds: number, directory: string): Promise<Results> {
  const results = new Results("Storage", NOTE, RAW);
  const all = await measures(directory);
  try {
    for (let round = 0; round <= rounds; round++) {
      for (const { figure, run } of all) {
        const { takhin, raw } = await run();
        if (round === 0) continue;
        if (takhin !== null) results.record(figure, TAKHIN, takhin);
        results.record(figure, RAW, raw);
      }
    }
  } finally {
    for (const { close } of all) await close?.();
  }
  return results;
}
