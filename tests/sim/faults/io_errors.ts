/** Selects the disk operations that fail during an I/O fault. */
import { FileSystemError } from "../../../lib/testing/memory_files.ts";
import type { DiskFailure } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";

const CODES = ["EIO", "ENOSPC", "EROFS", "EACCES", "EISDIR"];

/** A fault is limited to one group of paths. Otherwise the most frequent writes would hide the others. */
const TARGETS = [
  /quorum-state/,
  /quorum-state|leader-epoch-checkpoint/,
  /__cluster_metadata/,
  /\.checkpoint/,
  /-checkpoint|cleanshutdown/,
  /^(?!.*__cluster_metadata)/,
];

/** The probability that a type of operation is the one that fails, in percent. */
const SELECTED_PERCENT = 50;

/**
 * Fails one type of operation on one type of file, either once or every time. Each type is considered only
 * when it first occurs, so the frequency of a write does not matter.
 */
export function randomIoError(sim: Simulation): DiskFailure {
  const code = sim.pick(CODES);
  const target = sim.pick(TARGETS);
  let remaining = sim.chance(50) ? 1 : Infinity;
  let selected: string | null = null;
  const skipped = new Set<string>();
  return (operation, path) => {
    if (operation === "read" || !target.test(path)) return null;
    const type = `${operation} ${fileTypeOf(path)}`;
    if (selected === null && !skipped.has(type)) {
      if (sim.chance(SELECTED_PERCENT)) {
        selected = type;
        sim.log(`${code} on ${operation} of ${path}`);
        sim.count(`I/O error: ${fileTypeOf(path)}`);
      } else skipped.add(type);
    }
    return type === selected && remaining-- > 0 ? new FileSystemError(code, path) : null;
  };
}

/** Returns the path without the offsets and partition names that distinguish files of one type. */
function fileTypeOf(path: string): string {
  return path
    .replace(/^\/data\/(?!__cluster_metadata)[^/]+-\d+(\.[^/]+)?/, "/data/PARTITION")
    .replace(/\d{10,}/g, "N");
}
