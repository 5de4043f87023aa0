/** Log bugs that are injected on purpose. The model must detect each one. */
import type { FileHandle } from "../../../lib/fs/files.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { patchAccessor, patchMethod, replace } from "../../../lib/testing/patches.ts";
import { SyncProgress, type SyncScope } from "../../log/sync_progress.ts";
import { LOG_START_CHECKPOINT, PARTITION_METADATA } from "../../text_formats.ts";
import { LeaderEpochCache } from "../../log/leader_epoch_cache.ts";
import { PartitionLog } from "../../log/log.ts";
import { LogDirectory } from "../../manager/log_directory.ts";
import { LogSegments } from "../../segment/log_segments.ts";
import { OffsetIndex } from "../../segment/offset_index.ts";
import { ProducerState } from "../../producer/producer_state.ts";
import { TimeIndex } from "../../segment/time_index.ts";
import type { Fault } from "./modeled_node.ts";

/** Replaces a method with a wrapper around the original. */
function method<T extends object, K extends keyof T & string>(
  ...change: Parameters<typeof patchMethod<T, K>>
): Fault {
  return { patch: patchMethod(...change) };
}

/** Replaces a getter. */
function accessor<T extends object, K extends keyof T & string>(
  ...change: Parameters<typeof patchAccessor<T, K>>
): Fault {
  return { patch: patchAccessor(...change) };
}

/** Wraps writable file handles. `state` is a set that the fault can use, one per disk. */
function handles(
  change: (handle: FileHandle, path: string, state: Set<string>) => FileHandle,
): Fault {
  return {
    disk(files) {
      const state = new Set<string>();
      for (const name of ["openWrite", "openExisting"] as const) {
        const open = files[name].bind(files);
        files[name] = (path) => change(open(path), path, state);
      }
    },
  };
}

/** Intercepts whole-file writes. Returning undefined drops the write. */
function wholeFiles(
  change: (path: string, content: Uint8Array, files: MemoryFiles) => Uint8Array | undefined,
): Fault {
  return {
    disk(files) {
      const replace = files.writeFileAtomic.bind(files);
      files.writeFileAtomic = (path, content, sync) => {
        const changed = change(path, content, files);
        if (changed !== undefined) replace(path, changed, sync);
      };
      const write = files.writeFile.bind(files);
      files.writeFile = (path, content) => {
        const changed = change(path, content, files);
        if (changed !== undefined) write(path, changed);
      };
    },
  };
}

/** Returns the latest producer snapshot in the same directory as `path`. */
function newestSnapshot(files: MemoryFiles, path: string): string | undefined {
  const directory = path.slice(0, path.lastIndexOf("/") + 1);
  return files.paths.findLast((each) => each.startsWith(directory) && each.endsWith(".snapshot"));
}

export const LOG_FAULTS: Readonly<Record<string, Fault>> = {
  "fsyncs are skipped": handles((handle) => ({ ...handle, syncData: () => Promise.resolve() })),
  "partition.metadata is not fsynced": handles((handle, path) =>
    path.endsWith(PARTITION_METADATA) ? { ...handle, syncData: () => Promise.resolve() } : handle
  ),
  "an append is acknowledged before it is written": method(PartitionLog, "flush", () => () => {}),
  "the recovery point is ahead of the fsynced offset": accessor(
    PartitionLog,
    "recoveryPoint",
    function () {
      return this.logEndOffset;
    },
  ),
  "an fsync from before a truncation covers later appends": method(
    SyncProgress,
    "begin",
    (begin) =>
      function (scope: SyncScope) {
        return () => begin.call(this, scope)();
      },
  ),
  "the offset index is off by one": method(
    OffsetIndex,
    "append",
    (append) =>
      function (offset: number, position: number) {
        append.call(this, offset - 1, position);
      },
  ),
  "the time index is off by one": method(
    TimeIndex,
    "maybeAppend",
    (maybeAppend) =>
      function (timestamp: number, offset: number) {
        maybeAppend.call(this, timestamp, offset + 1);
      },
  ),
  "the time index is out of order": accessor(
    TimeIndex,
    "last",
    () => ({ timestamp: -1, offset: 0 }),
  ),
  "recovery retains a torn batch": handles((handle, path, written) => ({
    ...handle,
    writeAt(bytes, position) {
      written.add(path);
      handle.writeAt(bytes, position);
    },
    truncate(length) {
      if (written.has(path) || !path.endsWith(".log")) handle.truncate(length);
    },
  })),
  "truncation does not shorten the log file": handles((handle, path) =>
    path.endsWith(".log") ? { ...handle, truncate() {} } : handle
  ),
  "truncation skips the offset index": method(OffsetIndex, "truncateTo", () => () => {}),
  "truncation skips the time index": method(TimeIndex, "truncateTo", () => () => {}),
  "truncation skips the leader epochs": method(
    LeaderEpochCache,
    "truncateFromEnd",
    () => () => {},
  ),
  "leader epochs are not persisted": method(
    LeaderEpochCache,
    "persistInBackground",
    () => () => Promise.resolve(),
  ),
  "truncation does not lower the cleaner checkpoint": method(
    LogDirectory,
    "lowerCleanedOffset",
    () => () => {},
  ),
  "a producer snapshot is stale": wholeFiles((path, content, files) => {
    if (!path.endsWith(".snapshot")) return content;
    const newest = newestSnapshot(files, path);
    return newest === undefined ? content : files.readFile(newest);
  }),
  "a retried batch is appended twice": {
    patch() {
      const { prototype } = ProducerState;
      const { check } = prototype;
      const undo = [
        replace(prototype, "findDuplicate", { value: () => undefined }),
        replace(prototype, "check", {
          value(this: ProducerState, ...args: Parameters<typeof check>) {
            const last = this.entries.get(args[0].producerId)?.batches.at(-1);
            if (args[0].lastSequence > (last?.lastSequence ?? -1)) check.call(this, ...args);
          },
        }),
      ];
      return () => undo.forEach((each) => each());
    },
  },
  "the log start offset is not checkpointed": wholeFiles((path, content) =>
    path.endsWith(LOG_START_CHECKPOINT) ? undefined : content
  ),
  "retention deletes more than it should": method(
    PartitionLog,
    "enforceRetention",
    (enforce) =>
      function () {
        const expired = enforce.call(this);
        if (expired.length > 0) this.raiseLogStart(this.highWatermark);
        return expired;
      },
  ),
  "retention deletes uncommitted records": method(
    PartitionLog,
    "enforceRetention",
    (enforce) =>
      function () {
        const offsets = this["offsets"];
        const { highWatermark } = offsets;
        offsets.raiseHighWatermark(Infinity);
        const expired = enforce.call(this);
        offsets.adoptHighWatermark(highWatermark);
        return expired;
      },
  ),
  "a truncation is not fsynced": method(
    LogSegments,
    "truncateTo",
    (truncateTo) =>
      function (offset: number) {
        truncateTo.call(this, offset);
        this.active.syncData = () => Promise.resolve();
      },
  ),
  // Recovery fsyncs right after truncating, and again if an interrupted recovery did the
  // truncation.
  "truncation during recovery is not fsynced": handles((handle, path) =>
    path.endsWith(".log") ? { ...handle, sync() {} } : handle
  ),
};
