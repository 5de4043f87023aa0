/** Modifies files as failing disks do. The changes are in place, so open descriptors see them. */
import type { FileSystem } from "../../../lib/fs/files.ts";
import type { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { batchesOf } from "../../../protocol/records/read.ts";

export const PAGE_BYTES = 4096;

/** The byte ranges of a batch. The CRC covers only the last two. */
const BATCH_FIELDS = {
  "base offset": [0, 8],
  "length": [8, 12],
  "epoch": [12, 16],
  "magic or CRC": [16, 21],
  "header": [21, 61],
  "payload": [61, Infinity],
} as const;

export type BatchField = keyof typeof BATCH_FIELDS;

export const BATCH_FIELD_NAMES = Object.keys(BATCH_FIELDS) as readonly BatchField[];

export function pick<T>(random: SeededRandom, choices: readonly T[]): T {
  return choices[random.below(choices.length)];
}

/** Each method returns a description of the change. The file must have a nonzero byte. */
export class FileDamage {
  private readonly content: Uint8Array;

  constructor(
    private readonly files: FileSystem,
    private readonly path: string,
    private readonly random: SeededRandom,
  ) {
    this.content = files.readFile(path);
  }

  /** The batches of a segment. Other files have none. */
  get batches(): BatchView[] {
    return this.path.endsWith(".log") ? [...batchesOf(this.content)] : [];
  }

  /** Prefers the first and the last batch, which have only one neighbor to be compared with. */
  private pickBatch(): BatchView | undefined {
    const { batches, random } = this;
    const any = pick(random, batches);
    return pick(random, [batches[0], batches.at(-1), any, any]);
  }

  flipBit(): string {
    const { random, content } = this;
    const batch = this.pickBatch();
    if (batch === undefined) return this.flipBitAt(random.below(content.length), random.below(8));
    return this.flipBitOf(batch, pick(random, BATCH_FIELD_NAMES));
  }

  flipBitOf(batch: BatchView, field: BatchField): string {
    const { random } = this;
    const [from, to] = BATCH_FIELDS[field];
    const bytes = Math.min(to, batch.size) - from;
    // A low bit of a number leaves a plausible value, which is the hardest to detect.
    const bit = random.below(field === "payload" ? 8 * bytes : pick(random, [3, 8 * bytes]));
    const change = this.flipBitAt(batch.at + from + bytes - 1 - (bit >> 3), bit % 8);
    return `${change} (${field} of batch ${batch.baseOffset})`;
  }

  flipBitAt(position: number, bit: number): string {
    this.write(Uint8Array.of(this.content[position] ^ (1 << bit)), position);
    return `flipped bit ${bit} of byte ${position} of ${this.content.length}`;
  }

  /** Returns the position of a page that has data. */
  pickPage(): number {
    const last = this.content.findLastIndex((byte) => byte !== 0);
    return this.random.below(Math.floor(last / PAGE_BYTES) + 1) * PAGE_BYTES;
  }

  zeroPage(position: number = this.pickPage()): string {
    const { length } = this.content;
    this.write(new Uint8Array(Math.min(PAGE_BYTES, length - position)), position);
    return `zeroed the page at byte ${position} of ${length}`;
  }

  /** Truncates anywhere, or between batches or lines, so that the rest is well-formed. */
  shorten(): string {
    const { random, content } = this;
    const anywhere = random.below(content.length);
    const boundary = this.pickBatch()?.at ?? content.subarray(0, anywhere).lastIndexOf(0x0a) + 1;
    return this.shortenTo(pick(random, [anywhere, boundary]));
  }

  shortenTo(length: number): string {
    this.write(new Uint8Array(0), 0, length);
    return `shortened from ${this.content.length} to ${length} bytes`;
  }

  overwrite(content: Uint8Array): string {
    this.write(content, 0, content.length);
    return `replaced ${this.content.length} bytes with ${content.length}`;
  }

  /** A failing disk does not update the modification time. */
  private write(bytes: Uint8Array, position: number, newLength?: number): void {
    const { files, path } = this;
    const { modifiedMs } = files.status(path)!;
    const file = files.openExisting(path);
    try {
      file.writeAt(bytes, position);
      if (newLength !== undefined) file.truncate(newLength);
      file.sync();
    } finally {
      file.close();
    }
    files.setModified(path, modifiedMs);
  }
}
