/**
 * Records across restarts that a replicated log has lost records, until its partition has a leader
 * again (ADR 11). The checkpoints that revealed the loss are rewritten at startup.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";

const EXPECTED_END_FILE = "expected-end-offset";

/** The offset that the log in `directory` once reached: 0 without a loss, Infinity if it is unknown. */
export function readExpectedEnd(files: FileSystem, directory: string): number {
  const path = joinPath(directory, EXPECTED_END_FILE);
  if (!files.exists(path)) return 0;
  const text = new TextDecoder().decode(files.readFile(path));
  return /^\d+\n$/.test(text) ? Number(text) : Infinity;
}

export function writeExpectedEnd(files: FileSystem, directory: string, endOffset: number): void {
  const text = Number.isFinite(endOffset) ? `${endOffset}\n` : "unknown\n";
  files.writeFile(joinPath(directory, EXPECTED_END_FILE), new TextEncoder().encode(text));
}

export function removeExpectedEnd(files: FileSystem, directory: string): void {
  files.remove(joinPath(directory, EXPECTED_END_FILE));
}
