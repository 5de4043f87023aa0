/** Damages any replicas of a partition, but never the last intact copy of a batch. */
import { MemoryFiles } from "../../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { BatchView } from "../../../../protocol/records/batch.ts";
import { BATCH_FIELD_NAMES, FileDamage } from "../../../support/damage/file_damage.ts";
import { numberedFiles, readSegment, verifiedBatches } from "../../../support/damage/log_files.ts";
import { hasCorruptBatch } from "../../../support/visible_records.ts";
import { isSameBytes } from "../../core/internals.ts";
import type { Machine } from "../../core/machine.ts";
import type { Simulation } from "../../core/simulation.ts";

const SECTOR_BYTES = 512;

const KINDS = ["flipped bit", "zeroed sector", "shortened", "deleted"] as const;
const ONE_SEGMENT = "damage: all replicas in one segment";

export const DAMAGE_EVENTS: readonly string[] = [
  ...KINDS.map((kind) => `damage: ${kind}`),
  ONE_SEGMENT,
];

/** All replicas must be intact and identical when it is created. */
export class DamageInjector {
  private readonly directory: string;
  private readonly random: SeededRandom;
  /** The nodes on which each batch was damaged, by base offset. */
  private readonly damaged = new Map<number, Set<number>>();
  /** Every replica has the batches before this offset. */
  private readonly sharedEnd: number;
  /** Later batches may have only two copies, so only this node loses them. */
  private readonly tailVictim: Machine;
  /** The paths that were damaged on each node. The offsets in them are no longer reliable. */
  private readonly touched = new Set<string>();
  /** Other damage starts a repair, which would hide that a reader ignores the CRC. */
  private readonly isPayloadOnly: boolean;

  constructor(
    private readonly sim: Simulation,
    private readonly machines: readonly Machine[],
    topic: string,
    private readonly onDamage: (machine: Machine) => void,
  ) {
    this.directory = `/data/${topic}-0`;
    this.random = new SeededRandom(sim.between(0, 2 ** 31));
    this.sharedEnd = verifiedBatches(machines[0].disk, this.directory).at(-1)!.nextOffset;
    this.isPayloadOnly = sim.chance(35);
    this.tailVictim = sim.pick(machines);
  }

  /** Damages one replica, all replicas anywhere, or all replicas in the same segment. */
  inject(): void {
    const { sim, machines } = this;
    if (this.isPayloadOnly) {
      for (const machine of machines) {
        for (const path of this.segmentsOf(machine)) this.damage(machine, path, "flipped bit");
      }
      return;
    }
    if (sim.chance(30)) {
      const path = sim.pick(this.segmentsOf(machines[0]));
      const hit = machines.filter((machine) => this.damage(machine, path, "flipped bit"));
      if (hit.length === machines.length) sim.count(ONE_SEGMENT);
      return;
    }
    for (const machine of sim.shuffled(machines).slice(0, sim.pick([1, machines.length]))) {
      this.damage(machine, sim.pick(this.segmentsOf(machine)), sim.pick(KINDS));
    }
  }

  private segmentsOf({ disk }: Machine): string[] {
    return disk.exists(this.directory) ? numberedFiles(disk, this.directory, ".log") : [];
  }

  /** Returns whether the damage was allowed. */
  private damage(machine: Machine, path: string | undefined, kind: typeof KINDS[number]): boolean {
    const { sim, random, damaged } = this;
    const { disk, id } = machine;
    if (path === undefined || !disk.exists(path) || this.touched.has(`${id} ${path}`)) return false;
    const content = disk.readFile(path);
    if (content.length === 0 || hasCorruptBatch(content)) return false;
    const { changed, change } = this.change(path, content, kind);
    const lost = readSegment(disk, path).filter(({ at, end }) =>
      !isSameBytes(content.subarray(at, end), changed.subarray(at, end))
    );
    if (lost.length === 0 || !lost.every((batch) => this.mayLose(machine, batch))) return false;
    // A running node keeps appending to a deleted file, and so loses the later batches too.
    const isActive = path === numberedFiles(disk, this.directory, ".log").at(-1);
    if (kind === "deleted" && isActive && machine !== this.tailVictim) return false;
    for (const { baseOffset } of lost) {
      damaged.set(baseOffset, (damaged.get(baseOffset) ?? new Set<number>()).add(id));
    }
    this.touched.add(`${id} ${path}`);
    this.onDamage(machine);
    if (kind === "deleted") {
      const prefix = path.replace(/log$/, "");
      for (const each of disk.paths) if (each.startsWith(prefix)) disk.remove(each);
    } else new FileDamage(disk, path, random).overwrite(changed);
    const offsets = `${lost[0].baseOffset} to ${lost.at(-1)!.lastOffset}`;
    sim.log(`DAMAGE on node ${id}: offsets ${offsets} of ${path}: ${change}`);
    sim.count(`damage: ${kind}`);
    return true;
  }

  /** Applies the damage to a copy. */
  private change(
    path: string,
    content: Uint8Array,
    kind: typeof KINDS[number],
  ): { changed: Uint8Array; change: string } {
    const { sim } = this;
    if (kind === "deleted") return { changed: new Uint8Array(0), change: kind };
    if (kind === "zeroed sector") {
      const from = SECTOR_BYTES * Math.floor(sim.between(0, content.length - 1) / SECTOR_BYTES);
      return { changed: content.slice().fill(0, from, from + SECTOR_BYTES), change: kind };
    }
    const scratch = new MemoryFiles();
    scratch.put(path, content);
    const file = new FileDamage(scratch, path, this.random);
    const field = this.isPayloadOnly ? "payload" : sim.pick(BATCH_FIELD_NAMES);
    const change = kind === "shortened"
      ? file.shorten()
      : file.flipBitOf(sim.pick(file.batches), field);
    return { changed: scratch.readFile(path), change };
  }

  private mayLose(machine: Machine, { baseOffset }: BatchView): boolean {
    if (baseOffset >= this.sharedEnd) return machine === this.tailVictim;
    const damaged = this.damaged.get(baseOffset);
    return this.machines.some((other) => other !== machine && !damaged?.has(other.id));
  }
}
