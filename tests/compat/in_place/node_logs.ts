/** Finds the incompatibilities that a node only logs, because it retries or continues without a task. */
import { requireTrue } from "../report.ts";
import type { MixedCluster } from "./cluster.ts";

/** Other errors of Kafka are normal after a kill. */
const FAULTS: readonly RegExp[] = [
  /^\{"level":"error"/,
  /Encountered .* fault/,
  /Unexpected exception thrown when cleaning log/,
  /(Error loading|Failed to load) (offsets|transactions|metadata) from/,
  /InvalidRequestException|UnsupportedVersionException|CorruptRecordException/,
  /Corrupt(Index|Snapshot)Exception|Found a corrupted index|Failed to load producer snapshot/,
];

/** Throws `CheckError` with the first such line of any node. */
export async function requireNoLoggedFaults({ nodes }: MixedCluster): Promise<void> {
  for (const { id, config } of nodes) {
    const lines = (await Deno.readTextFile(`${config}.log`)).split("\n");
    const faults = lines.filter((line) => FAULTS.some((fault) => fault.test(line)));
    requireTrue(faults.length === 0, `node ${id} logged ${faults.length} faults: ${faults[0]}`);
  }
}
