/** Damages a random metadata file of a machine. The files come from a listing of its disk. */
import type { MemoryFiles } from "../../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { liveSegments } from "../../../../raft/log/quarantine.ts";
import { FileDamage, PAGE_BYTES } from "../../../support/damage/file_damage.ts";
import type { Machine } from "../../core/machine.ts";
import type { Simulation } from "../../core/simulation.ts";

const DIRECTORY = "/data/__cluster_metadata-0";

const METADATA_FILE = /^\/data\/(__cluster_metadata-0\/|meta|bootstrap)/;
const UNUSED_FILE = /\.(kept|damaged|deleted)$/;

const KINDS = ["flip", "zero", "shorten", "delete", "roll back", "EIO"] as const;

export class Damager {
  private readonly random: SeededRandom;
  private readonly older: MemoryFiles;

  /** The disk's current files are the older versions that later replace newer ones. */
  constructor(private readonly sim: Simulation, readonly machine: Machine) {
    this.random = new SeededRandom(sim.between(1, 2 ** 30));
    this.older = machine.disk.copy();
  }

  damage(): void {
    const { sim, machine: { disk } } = this;
    if (sim.chance(15)) {
      disk.remove(DIRECTORY);
      if (sim.chance(50)) return this.report("deleted the directory");
      for (const path of this.older.paths) {
        if (path.startsWith(DIRECTORY)) disk.put(path, this.older.readFile(path));
      }
      return this.report("rolled back the directory");
    }
    const paths = disk.paths.filter((path) => METADATA_FILE.test(path) && !UNUSED_FILE.test(path));
    const path = sim.chance(40) ? liveSegments(disk, DIRECTORY).at(-1)! : sim.pick(paths);
    this.report(`${path}: ${this.damageFile(path)}`);
  }

  /** Flips a bit in the batch that contains `text`, if the log still has it. */
  damageRecord(text: string): void {
    const { disk } = this.machine;
    for (const path of liveSegments(disk, DIRECTORY)) {
      const at = new TextDecoder("latin1").decode(disk.readFile(path)).indexOf(text);
      if (at >= 0) {
        this.report(`${path}: ${new FileDamage(disk, path, this.random).flipBitAt(at, 0)}`);
      }
    }
  }

  private report(change: string): void {
    this.machine.isExpectedError = (line) =>
      /^(the metadata log is damaged|repaired damaged metadata)/.test(line);
    this.sim.log(`damage on node ${this.machine.id}: ${change}`);
  }

  private damageFile(path: string): string {
    const { sim, older, machine: { disk } } = this;
    const file = new FileDamage(disk, path, this.random);
    switch (disk.readFile(path).some(Boolean) ? sim.pick(KINDS) : "delete") {
      case "flip":
        return file.flipBit();
      case "zero":
        return file.zeroPage();
      case "shorten":
        return file.shorten();
      case "roll back":
        return file.overwrite(older.exists(path) ? older.readFile(path) : new Uint8Array());
      case "delete":
        disk.remove(path);
        return "deleted";
      case "EIO": {
        const from = file.pickPage();
        disk.addBadSector(path, from, PAGE_BYTES);
        return `unreadable from byte ${from}`;
      }
    }
  }
}
