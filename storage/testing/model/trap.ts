/** Kills a node just before its Nth file operation. Nothing reaches the disk after that. */
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";

export class Trap {
  private remaining: number;
  private captured: MemoryFiles | null = null;

  /** @param take Captures the disk that the next node starts on. */
  constructor(
    operations: number,
    private readonly renaming: boolean,
    private readonly take: (files: MemoryFiles) => MemoryFiles,
  ) {
    this.remaining = operations;
  }

  /** The disk at the time of the crash, or null if the node is still alive. */
  get disk(): MemoryFiles | null {
    return this.captured;
  }

  /** Starts counting the operations on a disk. */
  arm(files: MemoryFiles): void {
    files.failure = (operation) => {
      const counts = !this.renaming || operation === "rename";
      if (counts && this.captured === null && this.remaining-- === 0) {
        this.captured = this.take(files);
      }
      return this.captured === null ? null : new Error("killed");
    };
  }
}
