/** The environment for a log that is opened without a running node. */
import type { Clock } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import type { LogEnvironment } from "./log_environment.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { TailCache } from "../segment/tail_cache.ts";

const OPEN_FILES_MAX = 8;
const TAIL_BYTES_MAX = 8 * 1024 * 1024;

export interface StandaloneLogOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
}

/** @param failures Collects disk errors. */
export function createStandaloneLogEnvironment(
  { files, clock, random }: StandaloneLogOptions,
  failures: unknown[],
): LogEnvironment {
  return {
    files,
    clock,
    random,
    openFiles: new OpenFiles(files, OPEN_FILES_MAX),
    tail: new TailCache(TAIL_BYTES_MAX),
    failsOnFullDisk: true,
    onDirty() {},
    onFailure: (_, error) => void failures.push(error),
  };
}
