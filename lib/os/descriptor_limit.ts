/** The limit on this process's open files and connections. */
import { libc } from "./libc.ts";

const RLIMIT_NOFILE: Partial<Record<typeof Deno.build.os, number>> = { linux: 7, darwin: 8 };

/** Assumed if the OS does not report a limit. */
const DEFAULT_LIMIT = 1024;

/** Higher limits, including "unlimited", are capped at this value. */
const LIMIT_MAX = 1_000_000;

/** Returns the soft limit on open file descriptors (`ulimit -n`). */
export function descriptorLimit(): number {
  const resource = RLIMIT_NOFILE[Deno.build.os];
  const library = libc();
  if (resource === undefined || library === null) return DEFAULT_LIMIT;
  const limits = new BigUint64Array(2);
  if (library.getrlimit(resource, limits) !== 0) return DEFAULT_LIMIT;
  return Math.min(Number(limits[0]), LIMIT_MAX);
}
