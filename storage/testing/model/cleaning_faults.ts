/** Compaction bugs that are injected on purpose. The model must detect each one. */
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import type { CleaningJob, CleaningResult, CleaningRunner } from "../../cleaner/cleaning.ts";
import { batchesOf } from "../../../protocol/records/read.ts";
import type { Fault } from "./modeled_node.ts";

/** Wraps the cleaner's runner to alter its job or result, or to act just before a swap. */
function wrapped(changes: {
  readonly job?: (job: CleaningJob) => CleaningJob;
  readonly result?: (result: CleaningResult) => CleaningResult;
  readonly replaced?: (replaced: readonly number[]) => readonly number[];
  readonly beforeSwap?: (files: MemoryFiles, cleanedPath: (suffix: string) => string) => void;
}): Fault {
  return {
    runner: (runner, files): CleaningRunner => ({
      run(job, onCleaned) {
        const cleaning = runner.run(changes.job?.(job) ?? job, ({ replaced, purgedOffset }) => {
          const base = String(replaced[0]).padStart(20, "0");
          changes.beforeSwap?.(files, (suffix) => `${job.directory}/${base}.${suffix}.cleaned`);
          onCleaned({ replaced: changes.replaced?.(replaced) ?? replaced, purgedOffset });
        });
        const done = cleaning.done.then((result) => changes.result?.(result) ?? result);
        return { ...cleaning, done };
      },
      close: () => runner.close(),
    }),
  };
}

/** Adds `by` to the int32 at byte `at` of each index entry. */
function shiftIndex(
  files: MemoryFiles,
  path: string,
  entryBytes: number,
  at: number,
  by: number,
): void {
  const bytes = files.readFile(path);
  const view = new DataView(bytes.buffer);
  for (let entry = 0; entry < bytes.length; entry += entryBytes) {
    view.setInt32(entry + at, view.getInt32(entry + at) + by);
  }
  files.put(path, bytes);
}

/** Changes the suffix of all matching files. */
function renameAll(files: MemoryFiles, from: string, to: string): void {
  for (const path of files.paths.filter((each) => each.endsWith(from))) {
    files.rename(path, path.slice(0, -from.length) + to);
  }
}

export const CLEANING_FAULTS: Readonly<Record<string, Fault>> = {
  "tombstones are removed immediately": wrapped({
    job: (job) => ({ ...job, deleteRetentionMs: 0 }),
  }),
  "the clock jumps ahead after the first pass": wrapped({
    job: (job) => ({ ...job, nowMs: job.nowMs + (job.firstDirtyOffset > 0 ? 3_600_000 : 0) }),
  }),
  "a producer's last batch is removed": wrapped({ job: (job) => ({ ...job, producers: [] }) }),
  "part of the dirty range is treated as clean": wrapped({
    job: (job) => ({
      ...job,
      firstDirtyOffset: Math.min(job.firstDirtyOffset + 7, job.firstUncleanableOffset),
    }),
  }),
  "the cleaned offset is too high": wrapped({
    result: (result) => ({ ...result, endOffset: result.endOffset + 3 }),
  }),
  "only the first of several segments is replaced": wrapped({
    replaced: (replaced) => replaced.slice(0, 1),
  }),
  "the last batch of a segment is lost": wrapped({
    beforeSwap(files, path) {
      const bytes = files.readFile(path("log"));
      const last = [...batchesOf(bytes)].at(-1);
      if (last !== undefined) files.put(path("log"), bytes.subarray(0, last.at));
    },
  }),
  "the cleaned offset index is wrong": wrapped({
    beforeSwap: (files, path) => shiftIndex(files, path("index"), 8, 0, -3),
  }),
  "the cleaned time index is wrong": wrapped({
    beforeSwap: (files, path) => shiftIndex(files, path("timeindex"), 12, 8, 5),
  }),
  "a segment is swapped in without an fsync": wrapped({
    beforeSwap(files, path) {
      const bytes = files.readFile(path("log"));
      files.remove(path("log"));
      const file = files.openWrite(path("log"));
      file.writeAt(bytes, 0);
      file.close();
    },
  }),
  "an interrupted swap is discarded": {
    disk(files) {
      for (const path of files.paths) if (path.endsWith(".swap")) files.remove(path);
    },
  },
  "incomplete .cleaned files are swapped in": {
    disk: (files) => renameAll(files, ".cleaned", ""),
  },
  "deleted segments reappear": { disk: (files) => renameAll(files, ".deleted", "") },
};
