/**
 * `log repair`: shows what is damaged in a partition's folder, and removes it if asked to.
 */
import { ArgumentError } from "../../lib/text/args.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { type FileLock, lockFile } from "../../lib/fs/file_lock.ts";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { LOCK_FILE } from "../../storage/manager/log_directory.ts";
import { describeFault } from "../../storage/recovery/batch_check.ts";
import { describeOffsets } from "../../storage/recovery/damage.ts";
import {
  damagedSegments,
  inspectLog,
  type LogInspection,
} from "../../storage/recovery/inspect_log.ts";
import { finishSwaps, repairLog } from "../../storage/recovery/repair_log.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { type Command, ExitCode, InputError, onlyArgument } from "../command.ts";
import { counted, printLine } from "../format/output.ts";

const NO_LOCK: FileLock = { release() {} };

/** Locks the log directory that the folder lies in. Throws `InputError` where a node uses it. */
function lockAround(directory: string): FileLock {
  const lock = joinPath(directory.replace(/\/[^/]*$/, "") || "/", LOCK_FILE);
  if (!systemFiles.exists(lock)) return NO_LOCK;
  const held = lockFile(lock);
  if (held !== null) return held;
  throw new InputError(`${directory} is in use by a running node; stop the node first`);
}

/** Shows what is damaged. Returns the number of places. */
function show({ segments, files, ...inspection }: LogInspection): number {
  const batches = segments.reduce((sum, segment) => sum + segment.batches, 0);
  printLine(
    `${inspection.directory}: ${counted(segments.length, "segment")}, ` +
      counted(batches, "whole batch", "whole batches"),
  );
  let bytes = 0;
  let places = 0;
  for (const { path, damaged } of segments) {
    for (const { kind, position, end, firstOffset, lastOffset } of damaged) {
      printLine(
        `${path}: bytes ${position} to ${end - 1} are damaged: the batch there ` +
          `${describeFault(kind)}; ${describeOffsets(firstOffset, lastOffset)}`,
      );
      bytes += end - position;
      places++;
    }
  }
  for (const { problem } of files) printLine(problem);
  places += files.length;
  if (places === 0) printLine("Nothing is damaged.");
  else printLine(`${counted(places, "damaged place")}, ${counted(bytes, "byte")} of batches.`);
  return places;
}

export const logRepair: Command = {
  name: "log repair",
  summary: "Shows what is damaged in a partition's folder, and removes it.",
  usage: "log repair FOLDER [--apply]",
  options: {
    apply: { summary: "Removes what is damaged, and keeps it in files named damaged-*." },
  },
  notes: "FOLDER belongs to one partition, such as data/orders-0. The node must be stopped.\n" +
    "Whole batches stay, with their offsets, and readers skip the gap. If you have a snapshot\n" +
    "or a replica, restore the folder from there instead.",
  run(args) {
    const directory = systemFiles.absolutePath(onlyArgument(args, "the partition's folder"));
    if (!systemFiles.exists(directory)) throw new ArgumentError(`${directory} does not exist`);
    if (directory.endsWith(`/${CLUSTER_METADATA_TOPIC}-0`)) {
      throw new ArgumentError(
        "the metadata log must not have gaps; start the node, which says what to do",
      );
    }
    const lock = lockAround(directory);
    try {
      if (args.has("apply")) finishSwaps(systemFiles, systemClock, directory, printLine);
      const inspection = inspectLog(systemFiles, directory);
      if (inspection.segments.length === 0) {
        throw new ArgumentError(
          `${directory} is not a partition's folder: there is no segment in it`,
        );
      }
      if (show(inspection) === 0) return ExitCode.OK;
      if (!args.has("apply")) {
        printLine("Nothing was changed; --apply removes what is damaged.");
        return ExitCode.FAILED;
      }
      for (const path of repairLog(systemFiles, systemClock, inspection)) {
        printLine(`kept in ${path}`);
      }
      const written = counted(damagedSegments(inspection).length, "segment was", "segments were");
      printLine(`${written} rewritten; the node can be started.`);
      return ExitCode.OK;
    } finally {
      lock.release();
    }
  },
};
