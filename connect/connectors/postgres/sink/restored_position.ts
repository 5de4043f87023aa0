/** Stops a restored sink whose writes are not safe to repeat, until an operator has checked its tables. */
import { FatalError } from "../../../data/errors.ts";
import { restartCommand, restoredEnd } from "../../../data/restore.ts";
import type { SinkPosition, SinkTaskContext } from "../../../plugins/plugin.ts";
import type { SinkSettings } from "./config/settings.ts";

/** Throws `FatalError`. */
export function checkRestoredPosition(
  position: SinkPosition,
  { keyMode, insertMode, keyNames }: SinkSettings,
  { restore, connectorName }: SinkTaskContext,
): void {
  if (restore === undefined || restore.isConfirmed) return;
  const name = `${position.topic}-${position.partition}`;
  const start = Math.max(0, position.offset);
  const end = restoredEnd(restore, position);
  const restart = restartCommand(connectorName);
  if (keyMode === "kafka") {
    throw new FatalError(
      `After the restore, new records of ${name} reuse the offsets from ${end}, and with ` +
        `${keyNames.keyMode}=kafka they would collide with the rows of lost records. Change ` +
        `${keyNames.tableFormat}, or move each partition's rows from the connector's offset on to ` +
        `another table and run ${restart}.`,
    );
  }
  if (insertMode === "insert" && start < end) {
    throw new FatalError(
      `The offsets ${start} to ${end - 1} of ${name} may have been inserted before the restore. ` +
        `Set insert.mode=upsert, or move the connector's offsets past the rows that exist. To ` +
        `insert them anyway, run ${restart}.`,
    );
  }
}
