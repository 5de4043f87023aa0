/**
 * Stores entries in chunks of bytes, outside the JavaScript heap, so that neither the heap's limit nor the garbage
 * collector's cost depends on the size of the state. Entries are appended. A chunk that becomes less than half full
 * has its entries moved and is reused.
 */
import { copyRange } from "../../../lib/bytes.ts";
import { copyOf } from "../../runtime/bytes.ts";
import type { KeyValueEntry, StoredValue } from "../model/stores.ts";
import type { Order } from "./key_layout.ts";

const CHUNK_BYTES = 16 * 1024;
/** A larger entry gets a dedicated chunk. */
const SHARED_ENTRY_BYTES_MAX = CHUNK_BYTES / 4;
const SPARE_CHUNKS_MAX = 512;
const IDS_MIN = 16;

/** An entry is these fields, then the key, then the value. */
const ID_AT = 0;
const KEY_LENGTH_AT = 4;
const VALUE_LENGTH_AT = 8;
const TIMESTAMP_AT = 12;
const KEY_AT = 20;
const DELETED = -1;

class Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  usedBytes = 0;
  liveBytes = 0;

  constructor(length: number) {
    this.bytes = new Uint8Array(length);
    this.view = new DataView(this.bytes.buffer);
  }

  keyEnd(at: number): number {
    return at + KEY_AT + this.view.getUint32(at + KEY_LENGTH_AT, true);
  }

  end(at: number): number {
    return this.keyEnd(at) + this.view.getUint32(at + VALUE_LENGTH_AT, true);
  }
}

/** Shared by all arenas. Every commit empties the write buffers, and the garbage collector frees chunks late. */
const spareChunks: Chunk[] = [];

function recycle(chunk: Chunk): void {
  if (chunk.bytes.length !== CHUNK_BYTES || spareChunks.length >= SPARE_CHUNKS_MAX) return;
  chunk.usedBytes = chunk.liveBytes = 0;
  spareChunks.push(chunk);
}

/** The caller chooses the IDs of entries, and must keep them dense. */
export class Arena {
  #chunks: (Chunk | undefined)[] = [];
  #freeChunkIndexes: number[] = [];
  /** The index of the chunk that receives new entries, or -1. */
  #tail = -1;
  /** The chunk index and the offset of each ID. */
  #locations = new Int32Array(2 * IDS_MIN);
  #liveBytes = 0;

  get liveBytes(): number {
    return this.#liveBytes;
  }

  add(id: number, key: Uint8Array, value: Uint8Array, timestamp: number): void {
    if (2 * id >= this.#locations.length) {
      const locations = new Int32Array(4 * id);
      locations.set(this.#locations);
      this.#locations = locations;
    }
    const previousTail = this.#tail;
    const length = KEY_AT + key.length + value.length;
    const { bytes, view } = this.#reserve(id, length);
    const at = this.#offsetOf(id);
    view.setInt32(at + ID_AT, id, true);
    view.setUint32(at + KEY_LENGTH_AT, key.length, true);
    view.setUint32(at + VALUE_LENGTH_AT, value.length, true);
    view.setFloat64(at + TIMESTAMP_AT, timestamp, true);
    copyRange(key, 0, key.length, bytes, at + KEY_AT);
    copyRange(value, 0, value.length, bytes, at + KEY_AT + key.length);
    this.#liveBytes += length;
    if (previousTail !== -1) this.#compact(previousTail);
  }

  replace(id: number, key: Uint8Array, value: Uint8Array, timestamp: number): void {
    const { bytes, view } = this.#chunkOf(id);
    const at = this.#offsetOf(id);
    if (view.getUint32(at + VALUE_LENGTH_AT, true) === value.length) {
      view.setFloat64(at + TIMESTAMP_AT, timestamp, true);
      copyRange(value, 0, value.length, bytes, at + KEY_AT + key.length);
    } else {
      this.delete(id);
      this.add(id, key, value, timestamp);
    }
  }

  delete(id: number): void {
    const chunk = this.#chunkOf(id);
    const at = this.#offsetOf(id);
    const length = chunk.end(at) - at;
    chunk.view.setInt32(at + ID_AT, DELETED, true);
    chunk.liveBytes -= length;
    this.#liveBytes -= length;
    this.#compact(this.#locations[2 * id]);
  }

  /** Deletes all entries, and retains the memory for at most `idCount` IDs. */
  clear(idCount: number): void {
    for (const chunk of this.#chunks) if (chunk !== undefined) recycle(chunk);
    this.#chunks = [];
    this.#freeChunkIndexes = [];
    this.#tail = -1;
    this.#liveBytes = 0;
    if (this.#locations.length > 2 * idCount) this.#locations = new Int32Array(2 * idCount);
  }

  key(id: number): Uint8Array {
    const chunk = this.#chunkOf(id);
    const at = this.#offsetOf(id);
    return copyOf(chunk.bytes, at + KEY_AT, chunk.keyEnd(at));
  }

  value(id: number): StoredValue {
    const chunk = this.#chunkOf(id);
    const at = this.#offsetOf(id);
    return {
      value: copyOf(chunk.bytes, chunk.keyEnd(at), chunk.end(at)),
      timestamp: chunk.view.getFloat64(at + TIMESTAMP_AT, true),
    };
  }

  entry(id: number): KeyValueEntry {
    const { value, timestamp } = this.value(id);
    return { key: this.key(id), value, timestamp };
  }

  /** Negative if the entry's key comes before `key`. */
  compare(order: Order, id: number, key: Uint8Array): number {
    const chunk = this.#chunkOf(id);
    const at = this.#offsetOf(id);
    return order.compare(chunk.bytes, at + KEY_AT, chunk.keyEnd(at), key, 0, key.length);
  }

  #chunkOf(id: number): Chunk {
    return this.#chunks[this.#locations[2 * id]]!;
  }

  #offsetOf(id: number): number {
    return this.#locations[2 * id + 1];
  }

  #reserve(id: number, length: number): Chunk {
    let index = this.#tail;
    if (length > SHARED_ENTRY_BYTES_MAX) index = this.#addChunk(new Chunk(length));
    else if (index === -1 || this.#chunks[index]!.usedBytes + length > CHUNK_BYTES) {
      index = this.#tail = this.#addChunk(spareChunks.pop() ?? new Chunk(CHUNK_BYTES));
    }
    const chunk = this.#chunks[index]!;
    this.#locations[2 * id] = index;
    this.#locations[2 * id + 1] = chunk.usedBytes;
    chunk.usedBytes += length;
    chunk.liveBytes += length;
    return chunk;
  }

  #addChunk(chunk: Chunk): number {
    const index = this.#freeChunkIndexes.pop() ?? this.#chunks.length;
    this.#chunks[index] = chunk;
    return index;
  }

  /** Keeps every chunk but the tail at least half full. */
  #compact(index: number): void {
    const chunk = this.#chunks[index]!;
    if (index === this.#tail || 2 * chunk.liveBytes >= chunk.bytes.length) return;
    const previousTail = this.#tail;
    for (let at = 0; at < chunk.usedBytes; at = chunk.end(at)) {
      const id = chunk.view.getInt32(at + ID_AT, true);
      if (id === DELETED) continue;
      const target = this.#reserve(id, chunk.end(at) - at);
      copyRange(chunk.bytes, at, chunk.end(at), target.bytes, this.#offsetOf(id));
    }
    this.#chunks[index] = undefined;
    this.#freeChunkIndexes.push(index);
    recycle(chunk);
    // This recurses at most once more: the new tail has space for another half of a chunk.
    if (previousTail !== -1) this.#compact(previousTail);
  }
}
