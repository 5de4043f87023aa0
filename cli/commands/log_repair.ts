/** `log repair`: reports corruption in a partition directory and, with `--apply`, removes it. */
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { type FileLock, lockFile } from "../../lib/fs/file_lock.ts";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { LOCK_FILE } from "../../storage/manager/log_directory.ts";
import { describeFault } from "../../storage/recovery/batch_check.ts";
import { describeOffsets, lastOffsetOf } from "../../storage/recovery/corruption.ts";
import {
  corruptSegments,
  inspectLog,
  type LogInspection,
} from "../../storage/recovery/inspect_log.ts";
import { finishSwaps, repairLog } from "../../storage/recovery/repair_log.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, onlyArgument } from "../command.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";
import { printJson } from "../format/result.ts";

const NO_LOCK: FileLock = { release() {} };

/**
 * Locks the log directory that contains the partition. Throws `InputError` if a node is using it.
 */
function lockLogDirectory(directory: string): FileLock {
  const lock = joinPath(directory.replace(/\/[^/]*$/, "") || "/", LOCK_FILE);
  if (!systemFiles.exists(lock)) return NO_LOCK;
  const acquired = lockFile(lock);
  if (acquired !== null) return acquired;
  throw new InputError(`${directory} is in use by a running node; stop the node first`);
}

/** Prints the corrupt regions. */
function printCorruption({ segments, files, ...inspection }: LogInspection): void {
  const batches = segments.reduce((sum, segment) => sum + segment.batches, 0);
  printLine(
    `${inspection.directory}: ${pluralize(segments.length, "segment")}, ` +
      pluralize(batches, "valid batch", "valid batches"),
  );
  let bytes = 0;
  let regions = 0;
  for (const { path, corrupt } of segments) {
    for (const range of corrupt) {
      const { kind, position, end } = range;
      printLine(
        `${path}: bytes ${position} to ${end - 1} are corrupt: the batch there ` +
          `${describeFault(kind)}; ${describeOffsets(range)}`,
      );
      bytes += end - position;
      regions++;
    }
  }
  for (const { problem } of files) printLine(problem);
  regions += files.length;
  if (regions === 0) printLine("No corruption found.");
  else {printLine(
      `Found ${pluralize(regions, "corrupt region")} (${pluralize(bytes, "byte")} of batches).`,
    );}
}

function inspectionJson({ directory, segments, files }: LogInspection): object {
  return {
    directory,
    segments: segments.length,
    validBatches: segments.reduce((sum, { batches }) => sum + batches, 0),
    corruptRegions: segments.flatMap(({ path, corrupt }) =>
      corrupt.map((range) => {
        const { kind, position, end, firstOffset } = range;
        const lastOffset = lastOffsetOf(range);
        return { path, kind, position, bytes: end - position, firstOffset, lastOffset };
      })
    ),
    corruptFiles: files,
  };
}

function repair(args: Arguments, directory: string): number {
  const asJson = args.has("json");
  const report = asJson ? printError : printLine;
  if (args.has("apply")) finishSwaps(systemFiles, directory, report);
  const inspection = inspectLog(systemFiles, directory);
  if (inspection.segments.length === 0) {
    throw new ArgumentError(`${directory} is not a partition directory: it contains no segments`);
  }
  if (!asJson) printCorruption(inspection);
  const { length: segments } = corruptSegments(inspection);
  const isCorrupt = segments + inspection.files.length > 0;
  const repaired = isCorrupt && args.has("apply");
  const savedFiles = repaired ? [...repairLog(systemFiles, systemClock, inspection)] : [];
  if (asJson) printJson({ ...inspectionJson(inspection), repaired, savedFiles });
  else if (repaired) {
    for (const path of savedFiles) printLine(`Saved corrupt data to ${path}`);
    const written = pluralize(segments, "segment was", "segments were");
    printLine(`${written} rewritten. You can start the node now.`);
  } else if (isCorrupt) printLine("Nothing was changed. Add --apply to remove the corrupt data.");
  return isCorrupt && !repaired ? ExitCode.FAILED : ExitCode.OK;
}

export const logRepair: Command = {
  name: "log repair",
  summary: "Find and remove corrupt batches in a partition directory",
  usage: "log repair DIR [--apply] [--json]",
  options: {
    apply: { summary: "Move corrupt data to files named damaged-* (default: only report it)" },
    json: JSON_OPTION,
  },
  notes: "DIR is a partition directory, such as data/orders-0. The node must be stopped.\nValid " +
    "batches keep their offsets, and consumers skip the gap. If you have a snapshot or " +
    "another\nreplica, restore the directory from it instead.",
  run(args) {
    const directory = systemFiles.absolutePath(onlyArgument(args, "partition directory"));
    if (!systemFiles.exists(directory)) throw new ArgumentError(`${directory} does not exist`);
    if (directory.endsWith(`/${CLUSTER_METADATA_TOPIC}-0`)) {
      throw new ArgumentError(
        "cannot repair the metadata log, which must not have gaps; start the node for " +
          "recovery instructions",
      );
    }
    const lock = lockLogDirectory(directory);
    try {
      return repair(args, directory);
    } finally {
      lock.release();
    }
  },
};
