/**
 * The storage engine beside what the machine's disk and memory do at most, measured in the same run:
 * appending, reading from memory and from files, looking up, recovering, compacting.
 */
import { joinPath } from "../lib/fs/files.ts";
import { PROJECT, takhin } from "./brokers/takhin.ts";
import { RAW, Results, TAKHIN } from "./results.ts";
import { compactionMeasure } from "./storage/compaction.ts";
import { indexMeasures } from "./storage/indexes.ts";
import { logMeasures } from "./storage/logs.ts";
import type { Measure } from "./storage/measure.ts";
import { recoveryMeasure } from "./storage/recovery.ts";

const NOTE =
  "One log in one process, but for recovery and compaction, which are those of the whole " +
  "program. Raw is what the same disk and memory do with as many bytes in calls of the same size and " +
  "nothing else: no checksums, no indexes, no validation.";

async function measures(folder: string): Promise<Measure[]> {
  const logs = await logMeasures(folder);
  const file = joinPath(folder, `file-0/${"0".repeat(20)}.log`);
  return [
    ...logs,
    ...indexMeasures(folder),
    await recoveryMeasure(takhin(TAKHIN, PROJECT), folder),
    compactionMeasure(folder, file),
  ];
}

/** Measures in rounds; the one before the first does not count. */
export async function storageResults(rounds: number, folder: string): Promise<Results> {
  const results = new Results("Storage", NOTE, RAW);
  const all = await measures(folder);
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
