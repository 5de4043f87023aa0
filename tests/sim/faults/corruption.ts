/** Corrupts the files of one replica while its node is down. */
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { batchesOf } from "../../../protocol/records/read.ts";
import {
  readCleanShutdown,
  readOffsetCheckpoint,
  RECOVERY_POINT_CHECKPOINT,
} from "../../../storage/text_formats.ts";
import { isSameBytes } from "../core/internals.ts";
import type { Simulation } from "../core/simulation.ts";

const LOG_DIRECTORY = "/data";
const SECTOR_BYTES = 512;
const PAGE_BYTES = 4096;

/** The CRC of a batch covers the bytes from this position on. No broker can detect changes before it. */
const CHECKSUMMED_FROM = 21;

export interface Corruption {
  /** The base offset of the first batch that is no longer intact. */
  readonly firstOffset: number;
  /** Whether startup reads the corrupt bytes. It does not scan fsynced segments that have their indexes. */
  readonly isScanned: boolean;
  /** Whether the corrupt bytes are still in the segment file. */
  remainsOn(disk: MemoryFiles): boolean;
}

interface StoredBatch {
  readonly baseOffset: number;
  readonly at: number;
  readonly end: number;
}

interface Segment {
  readonly content: Uint8Array;
  readonly batches: readonly StoredBatch[];
}

/** Each function returns the new content of a segment file. */
const SEGMENT_FAULTS = {
  "bad sector": (sim, { content }) => {
    const from = alignedPosition(sim, content, SECTOR_BYTES);
    const isGarbage = sim.chance(50);
    return content.map((byte, i) => {
      if (i < from || i >= from + SECTOR_BYTES) return byte;
      return isGarbage ? sim.between(0, 255) : 0;
    });
  },
  "flipped bit": (sim, { content, batches }) => {
    const { at, end } = sim.pick(batches);
    const changed = content.slice();
    changed[sim.between(at + CHECKSUMMED_FROM, end - 1)] ^= 1 << sim.between(0, 7);
    return changed;
  },
  "hole": (sim, { content }) => {
    const from = alignedPosition(sim, content, PAGE_BYTES);
    return content.slice().fill(0, from, from + PAGE_BYTES);
  },
  "zeroed tail": (sim, { content }) =>
    content.slice().fill(0, alignedPosition(sim, content, SECTOR_BYTES)),
  "lost tail": (sim, { content, batches }) =>
    content.slice(
      0,
      sim.chance(50) ? sim.pick(batches).at : sim.between(0, content.length - 1),
    ),
} satisfies Record<string, (sim: Simulation, segment: Segment) => Uint8Array>;

type SegmentFault = keyof typeof SEGMENT_FAULTS;

/** The events that are counted for each kind of corruption. */
export const CORRUPTION_EVENTS: readonly string[] = [
  ...Object.keys(SEGMENT_FAULTS),
  "index or snapshot",
].map((kind) => `corruption: ${kind}`);

function alignedPosition(sim: Simulation, content: Uint8Array, alignment: number): number {
  return sim.between(0, Math.floor((content.length - 1) / alignment)) * alignment;
}

/** The files of one replica on a disk that no process is using. */
export class ReplicaFiles {
  constructor(
    private readonly sim: Simulation,
    private readonly disk: MemoryFiles,
    private readonly name: string,
  ) {}

  private paths(suffix: string): string[] {
    const directory = `${LOG_DIRECTORY}/${this.name}/`;
    return this.disk.paths.filter((path) => path.startsWith(directory) && path.endsWith(suffix));
  }

  /** Makes the next startup scan the whole log. */
  removeIndexes(): void {
    for (const path of this.paths(".index")) this.disk.remove(path);
  }

  /** Deletes or garbles an index or a producer snapshot, which the broker can rebuild from the log. */
  corruptDerivedFile(): void {
    const { sim, disk } = this;
    const paths = this.paths(sim.pick([".index", ".timeindex", ".snapshot"]));
    if (paths.length === 0) return;
    const path = sim.pick(paths);
    const isRemoved = sim.chance(70);
    sim.log(`${path} is ${isRemoved ? "lost" : "zeroed"}`);
    sim.count("corruption: index or snapshot");
    if (isRemoved) disk.remove(path);
    else disk.put(path, disk.readFile(path).fill(0));
  }

  /** Corrupts one segment. Returns null if no batch has changed. */
  corruptSegment(): Corruption | null {
    const { sim, disk } = this;
    const paths = this.paths(".log");
    if (paths.length === 0) return null;
    // A power failure leaves holes, so they are the most common fault after an unclean stop.
    const fault = this.fsyncedOffset < Infinity && sim.chance(30)
      ? "hole"
      : sim.pick(Object.keys(SEGMENT_FAULTS) as SegmentFault[]);
    const isTail = fault.endsWith("tail");
    const path = isTail || sim.chance(40) ? paths.at(-1)! : sim.pick(paths);
    const content = disk.readFile(path);
    const batches = Array.from(
      batchesOf(content),
      ({ baseOffset, at, end }) => ({ baseOffset, at, end }),
    );
    if (batches.length === 0) return null;
    const changed = SEGMENT_FAULTS[fault](sim, { content, batches });
    const first = batches.find(({ at, end }) =>
      !isSameBytes(content.subarray(at, end), changed.subarray(at, end))
    );
    if (first === undefined) return null;
    disk.put(path, changed);
    const losesIndex = sim.chance(40);
    if (losesIndex) disk.remove(path.replace(/log$/, "index"));
    sim.log(
      `${fault} at offset ${first.baseOffset} of ${path}${losesIndex ? ", index lost" : ""}`,
    );
    sim.count(`corruption: ${fault}`);
    const corrupt = changed.slice(first.at, first.end);
    return {
      firstOffset: first.baseOffset,
      isScanned: isTail || losesIndex || first.baseOffset >= this.fsyncedOffset,
      remainsOn: (disk) =>
        corrupt.length > 0 && disk.exists(path) &&
        isSameBytes(corrupt, disk.readFile(path).subarray(first.at, first.end)),
    };
  }

  /** The offset below which the broker trusts the log at startup. */
  private get fsyncedOffset(): number {
    const { disk, name } = this;
    if (readCleanShutdown(disk, LOG_DIRECTORY).clean) return Infinity;
    const path = `${LOG_DIRECTORY}/${RECOVERY_POINT_CHECKPOINT}`;
    return readOffsetCheckpoint(disk, path).get(name)?.offset ?? 0;
  }
}
