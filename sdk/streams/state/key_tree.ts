/**
 * An ordered map in LMDB whose keys may have any length. It is a trie: LMDB's key is `node: uint64, segment`. A short
 * segment ends a key and has its value. A segment of full length has the ID of the node with the rest of the key.
 */
import { concatenate, copyRange } from "../../../lib/bytes.ts";
import { allocate, NO_BYTES, readUint64, writeUint64 } from "../../runtime/bytes.ts";
import type { Database } from "./lmdb.ts";

const NODE_BYTES = 8;
const SEGMENT_BYTES = 1024;

export class KeyTree {
  /** `newNode` returns an ID that no node in the database has. */
  constructor(
    private readonly database: Database,
    private readonly root: number,
    private readonly newNode: () => number,
  ) {}

  /** The result is valid only until the next call to the database. */
  get(key: Uint8Array): Uint8Array | undefined {
    if (key.length < SEGMENT_BYTES) return this.database.get(segmentKey(this.root, key, 0));
    const path = this.#pathTo(key);
    const depth = depthOf(key);
    return path.length > depth ? this.database.get(segmentKey(path[depth], key, depth)) : undefined;
  }

  /** The caller must not modify the result. */
  firstKey(from: Uint8Array, includesFrom: boolean): Uint8Array | undefined {
    const path = this.#pathTo(from);
    for (let depth = path.length - 1; depth >= 0; depth--) {
      const found = this.#firstIn(
        path[depth],
        from,
        depth,
        includesFrom && depth === depthOf(from),
      );
      if (found !== undefined) return this.#descend(from, depth, found);
    }
    return undefined;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const path = this.#pathTo(key);
    const keyDepth = depthOf(key);
    for (let depth = path.length - 1; depth < keyDepth; depth++) {
      path.push(this.newNode());
      this.database.put(
        segmentKey(path[depth], key, depth),
        segmentKey(path[depth + 1], NO_BYTES, 0),
      );
    }
    this.database.put(segmentKey(path[keyDepth], key, keyDepth), value);
  }

  /** Also unlinks the nodes that become empty, so that every link leads to a key. */
  delete(key: Uint8Array): void {
    const path = this.#pathTo(key);
    if (path.length <= depthOf(key)) return;
    for (let depth = path.length - 1; depth >= 0; depth--) {
      this.database.delete(segmentKey(path[depth], key, depth));
      if (depth === 0 || this.#firstIn(path[depth], NO_BYTES, 0, true) !== undefined) return;
    }
  }

  /** The existing nodes that the key's segments lead through, starting with the root. */
  #pathTo(key: Uint8Array): number[] {
    const path = [this.root];
    for (let depth = 0; depth < depthOf(key); depth++) {
      const link = this.database.get(segmentKey(path[depth], key, depth));
      if (link === undefined) break;
      path.push(readUint64(link, 0));
    }
    return path;
  }

  /** Returns a key of the database. */
  #firstIn(
    node: number,
    from: Uint8Array,
    depth: number,
    includesFrom: boolean,
  ): Uint8Array | undefined {
    const found = this.database.firstKey(segmentKey(node, from, depth), includesFrom);
    return found !== undefined && readUint64(found, 0) === node ? found : undefined;
  }

  /** The first key below `found`, which is in the node that `from` leads to at this depth. */
  #descend(from: Uint8Array, depth: number, found: Uint8Array): Uint8Array {
    const segments = depth === 0 ? [] : [from.subarray(0, depth * SEGMENT_BYTES)];
    while (found.length === NODE_BYTES + SEGMENT_BYTES) {
      segments.push(found.subarray(NODE_BYTES));
      found = this.#firstIn(readUint64(this.database.get(found)!, 0), NO_BYTES, 0, true)!;
    }
    segments.push(found.subarray(NODE_BYTES));
    return concatenate(segments);
  }
}

function depthOf(key: Uint8Array): number {
  return Math.floor(key.length / SEGMENT_BYTES);
}

function segmentKey(node: number, key: Uint8Array, depth: number): Uint8Array {
  const start = depth * SEGMENT_BYTES;
  const end = Math.min(start + SEGMENT_BYTES, key.length);
  const bytes = allocate(NODE_BYTES + end - start);
  writeUint64(bytes, 0, node);
  copyRange(key, start, end, bytes, NODE_BYTES);
  return bytes;
}
