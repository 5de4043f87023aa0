/** Prints the retention limits that a restore has lifted, as the commands that set them again. */
import type { LiftedRetention } from "../../cluster/backup/restored_retention.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { PROGRAM } from "../command.ts";
import { printLine } from "../format/output.ts";

const PLACEHOLDERS: Readonly<Record<string, string>> = {
  "retention.ms": "MS",
  "retention.bytes": "BYTES",
};

/** The list is never shortened, because the restored cluster no longer has these values. */
export function printLiftedRetention(lifted: readonly LiftedRetention[]): void {
  if (lifted.length === 0) return;
  printLine(
    `Retention is lifted for ${pluralize(lifted.length, "topic")}, because it could delete ` +
      "restored records soon. To limit disk usage again, which deletes the expired records, run:",
  );
  for (const { topic, limits } of lifted) {
    const options = Object.entries(limits)
      .map(([key, value]) => `--config ${key}=${value ?? PLACEHOLDERS[key]}`);
    const note = Object.values(limits).includes(null) ? "  # The old value is unknown." : "";
    printLine(`  ${PROGRAM} topic alter ${topic} ${options.join(" ")}${note}`);
  }
}
