/** Kills a node before the n-th operation on its files: nothing that it does then reaches the disk. */
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";

export class Trap {
  private left: number;
  private caught: MemoryFiles | null = null;

  /** @param take What the next node finds of the disk. */
  constructor(
    operations: number,
    private readonly renaming: boolean,
    private readonly take: (files: MemoryFiles) => MemoryFiles,
  ) {
    this.left = operations;
  }

  /** The disk as the node has left it; null as long as it lives. */
  get disk(): MemoryFiles | null {
    return this.caught;
  }

  /** Lies in wait on a disk from now on. */
  arm(files: MemoryFiles): void {
    files.failure = (operation) => {
      const counts = !this.renaming || operation === "rename";
      if (counts && this.caught === null && this.left-- === 0) this.caught = this.take(files);
      return this.caught === null ? null : new Error("killed");
    };
  }
}
