/** Tells the crash of a process, which loses no write, from that of its machine. */
import type { Clock } from "../../lib/async/clock.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { HIGH_WATERMARK_CHECKPOINT } from "../text_formats.ts";

export type LastShutdown = "clean" | "crash" | "machineCrash";

interface Directory {
  readonly path: string;
  readonly isOffline: boolean;
  readonly state: { readonly clean: boolean };
}

/**
 * Call it before any checkpoint is written. If the disk has moved to a machine that was already
 * running, the result is "crash".
 */
export function lastShutdownOf(
  directories: readonly Directory[],
  files: FileSystem,
  clock: Omit<Clock, "schedule">,
): LastShutdown {
  const unclean = directories.filter(({ isOffline, state }) => !isOffline && !state.clean);
  if (unclean.length === 0) return "clean";
  const bootMs = clock.now() - clock.monotonic() - (clock.suspendedMs?.() ?? Infinity);
  const predatesBoot = ({ path }: Directory): boolean =>
    (files.status(joinPath(path, HIGH_WATERMARK_CHECKPOINT))?.modifiedMs ?? Infinity) < bootMs;
  return unclean.every(predatesBoot) ? "machineCrash" : "crash";
}
