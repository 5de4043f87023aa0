/**
 * The form in which rows wait for their Parquet file. It exists only in memory. A row is already split
 * into the levels and values of its leaf columns, so a file is written one column at a time:
 *
 *     row   = size (uint32), entry count of the longest leaf (uint32), the entries of each leaf
 *     entry = definition level, the value unless it is null, and in a list or map the repetition
 *             level of the next entry (0 after the last)
 */
import {
  Input,
  writeBytes,
  writeDouble,
  writeInt,
  writeString,
} from "../converters/avro/avro_binary.ts";
import { Output } from "../converters/output.ts";
import { DataError } from "../data/errors.ts";
import type { Cell, Column, PrimitiveColumnType, Row } from "./columns.ts";
import { type Leaf, leavesOf } from "./parquet_schema.ts";

const HEADER_BYTES = 8;

/** A null struct has an entry in each of its leaves, so a small record can have very many. */
const ROW_ENTRIES_MAX = 2 ** 21;

/** A row group ends with the row that reaches either limit. They bound the memory of one chunk. */
export const GROUP_BYTES = 8 * 1024 * 1024;
export const CHUNK_ENTRIES = 32_768;

/** A power of two. */
const RECENT_VALUES = 2048;

class RowInput extends Input {
  override position = 0;
  private readonly data = new DataView(this.source.buffer, this.source.byteOffset);
  private readonly recent: Uint8Array[] = Array(RECENT_VALUES).fill(new Uint8Array(0));

  int64(): bigint {
    this.position += 8;
    return this.data.getBigInt64(this.position - 8);
  }

  /** Returns a view. Equal values mostly share one, which the library's dictionary finds much faster. */
  sharedBytes(): Uint8Array {
    const length = this.int();
    const { source, position, recent } = this;
    let slot = 0;
    for (let i = 0; i < length; i++) {
      slot = (slot * 31 + source[position + i]) & (RECENT_VALUES - 1);
    }
    const known = recent[slot];
    let isEqual = known.length === length;
    for (let i = 0; isEqual && i < length; i++) isEqual = known[i] === source[position + i];
    if (!isEqual) return recent[slot] = this.view(length);
    this.position += length;
    return known;
  }
}

const scratch = new Uint8Array(8);
const scratchView = new DataView(scratch.buffer);

/** Writes the low 64 bits. A varint would need slow arithmetic. */
function writeInt64(output: Output, value: bigint): void {
  scratchView.setBigInt64(0, value);
  output.raw(scratch);
}

interface CellCodec {
  write(output: Output, cell: Cell): void;
  read(input: RowInput): Cell;
}

const INT: CellCodec = { write: writeInt, read: (input) => input.int() };
const LONG: CellCodec = { write: writeInt64, read: (input) => input.int64() };
const DOUBLE: CellCodec = { write: writeDouble, read: (input) => input.double() };
const BYTES: CellCodec = { write: writeBytes, read: (input) => input.sharedBytes() };

const CODECS: Readonly<Record<PrimitiveColumnType["kind"], CellCodec>> = {
  boolean: {
    write: (output, cell) => writeInt(output, Number(cell)),
    read: (input) => input.int() === 1,
  },
  int: INT,
  date: INT,
  long: LONG,
  time: LONG,
  timestamp: LONG,
  timestamptz: LONG,
  float: DOUBLE,
  double: DOUBLE,
  decimal: {
    write(output, cell: bigint) {
      const low = BigInt.asIntN(64, cell);
      writeInt64(output, low);
      writeInt64(output, (cell - low) >> 64n);
    },
    read: (input) => input.int64() + (input.int64() << 64n),
  },
  // Parquet stores and orders strings as UTF-8, so they are never decoded.
  string: { write: writeString, read: BYTES.read },
  uuid: BYTES,
  binary: BYTES,
  fixed: BYTES,
};

/** Shared, so that the number of tables does not multiply the slabs. */
const output = new Output();

type EncodedLeaf = Pick<Leaf, "steps" | "repetitionMax"> & Pick<CellCodec, "write">;

export class RowEncoder {
  private readonly leaves: readonly EncodedLeaf[];
  private entryCount = 0;

  constructor(columns: readonly Column[]) {
    this.leaves = leavesOf(columns).map(({ steps, repetitionMax, type }) => (
      { steps, repetitionMax, write: CODECS[type.kind].write }
    ));
  }

  /** The result is a view of a larger buffer, so copy it. Throws `DataError`. */
  encode(row: Row): Uint8Array {
    output.start();
    output.reserve(HEADER_BYTES);
    output.position += HEADER_BYTES;
    this.entryCount = 0;
    let longest = 0;
    for (const leaf of this.leaves) {
      const before = this.entryCount;
      this.writeEntries(leaf, 0, row, 0);
      if (leaf.repetitionMax > 0) writeInt(output, 0);
      longest = Math.max(longest, this.entryCount - before);
    }
    const bytes = output.finish();
    scratchView.setUint32(0, bytes.length);
    scratchView.setUint32(4, longest);
    bytes.set(scratch);
    return bytes;
  }

  /** Follows the leaf's steps from `depth`. `definition` is the level of `cell`, which is not null. */
  private writeEntries(leaf: EncodedLeaf, depth: number, cell: Cell, definition: number): void {
    if (depth === leaf.steps.length) {
      this.startEntry(definition);
      return leaf.write(output, cell);
    }
    const step = leaf.steps[depth];
    const children = cell as readonly Cell[];
    if (step.field !== null) {
      const child = children[step.field];
      if (child === null) return this.startEntry(definition);
      return this.writeEntries(leaf, depth + 1, child, step.definition);
    }
    if (children.length === 0) this.startEntry(definition);
    for (let i = 0; i < children.length; i++) {
      if (i > 0) writeInt(output, step.repetition);
      if (children[i] === null) this.startEntry(definition + 1);
      else this.writeEntries(leaf, depth + 1, children[i], step.definition);
    }
  }

  private startEntry(definition: number): void {
    if (++this.entryCount > ROW_ENTRIES_MAX) {
      throw new DataError(`the record has more than ${ROW_ENTRIES_MAX} values; split its arrays`);
    }
    writeInt(output, definition);
  }
}

/** Yields, for each row group, the position of the first entry of each row. */
export function* rowGroups(rows: Uint8Array): Generator<number[]> {
  const view = new DataView(rows.buffer, rows.byteOffset);
  for (let position = 0; position < rows.length;) {
    const end = Math.min(rows.length, position + GROUP_BYTES);
    const cursors: number[] = [];
    for (let entryCount = 0; position < end && entryCount < CHUNK_ENTRIES;) {
      cursors.push(position + HEADER_BYTES);
      entryCount += view.getUint32(position + 4);
      position += view.getUint32(position);
    }
    yield cursors;
  }
}

export interface Chunk {
  readonly values: Cell[];
  readonly definitionLevels: number[];
  readonly repetitionLevels: number[];
  byteCount: number;
}

/** Reads one leaf of a row group, and advances the cursors to the next leaf. */
export function readChunk(rows: Uint8Array, cursors: number[], leaf: Leaf): Chunk {
  const chunk: Chunk = { values: [], definitionLevels: [], repetitionLevels: [], byteCount: 0 };
  const { definitionMax, repetitionMax } = leaf;
  const { read } = CODECS[leaf.type.kind];
  const input = new RowInput(rows);
  for (let row = 0; row < cursors.length; row++) {
    input.position = cursors[row];
    let repetition = 0;
    do {
      // The library encodes levels several times faster if V8 stores them as integers.
      const definition = input.int() | 0;
      chunk.definitionLevels.push(definition);
      chunk.values.push(definition === definitionMax ? read(input) : null);
      if (repetitionMax === 0) break;
      chunk.repetitionLevels.push(repetition);
      repetition = input.int() | 0;
    } while (repetition > 0);
    chunk.byteCount += input.position - cursors[row];
    cursors[row] = input.position;
  }
  return chunk;
}
