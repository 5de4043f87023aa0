/**
 * The committed state of one task in one LMDB file. Each store has a tree per order. The first tree's values are
 * `timestamp: float64, value`, and the other trees are indexes without values.
 */
import { Buffer } from "node:buffer";
import type { Clock } from "../../../lib/async/clock.ts";
import { asBuffer, copyRange } from "../../../lib/bytes.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { allocate, copyOf, NO_BYTES } from "../../runtime/bytes.ts";
import type {
  Change,
  KeyValueEntry,
  Positions,
  StateDefinition,
  StoredValue,
} from "../model/stores.ts";
import { type Backend, type Entries, identityOf, type KeyRange, sortedStores } from "./backend.ts";
import { compareKeys, type Order, ORDERS } from "./key_layout.ts";
import { KeyTree } from "./key_tree.ts";
import type { Database } from "./lmdb.ts";

/** It sorts before the keys of all trees. */
const METADATA_KEY = new Uint8Array(1);
const TIMESTAMP_BYTES = 8;
const timestampView = new DataView(new ArrayBuffer(TIMESTAMP_BYTES));
const timestampBytes = new Uint8Array(timestampView.buffer);

/** Written as JSON in every transaction. */
export interface Metadata {
  readonly identity: string;
  readonly committedAt: number;
  readonly positions: readonly (readonly [string, number])[];
  readonly nodeCount: number;
}

/** Undefined before the first commit. */
export function readMetadata(database: Database): Metadata | undefined {
  const bytes = database.get(METADATA_KEY);
  return bytes === undefined ? undefined : parsePlainJson(asBuffer(bytes).toString());
}

class LmdbEntries implements Entries {
  constructor(
    private readonly orders: readonly Order[],
    private readonly trees: readonly KeyTree[],
  ) {}

  has(key: Uint8Array): boolean {
    return this.#read(key) !== undefined;
  }

  get(key: Uint8Array): StoredValue | undefined {
    const bytes = this.#read(key);
    return bytes === undefined ? undefined : decodeValue(bytes);
  }

  first({ order, from, includesFrom, to }: KeyRange): KeyValueEntry | undefined {
    const index = this.orders.indexOf(order);
    const sortable = this.trees[index].firstKey(order.toSortable(from), includesFrom);
    if (sortable === undefined) return undefined;
    const key = order.fromSortable(sortable);
    if (to !== null && compareKeys(order, key, to) >= 0) return undefined;
    const { value, timestamp } = decodeValue(
      (index === 0 ? this.trees[0].get(sortable) : this.#read(key))!,
    );
    return { key, value, timestamp };
  }

  apply({ key, value, timestamp }: Change): void {
    for (let i = 0; i < this.trees.length; i++) {
      const sortable = this.orders[i].toSortable(key);
      if (value === null) this.trees[i].delete(sortable);
      else this.trees[i].put(sortable, i === 0 ? encodeValue(value, timestamp) : NO_BYTES);
    }
  }

  #read(key: Uint8Array): Uint8Array | undefined {
    return this.trees[0].get(this.orders[0].toSortable(key));
  }
}

export class LmdbBackend implements Backend {
  readonly #stores = new Map<string, LmdbEntries>();
  readonly #identity: string;
  #nodeCount: number;
  positions: Positions;

  /** The database must be empty or have the definition's identity. `close` must close it. */
  constructor(
    private readonly database: Database,
    definition: StateDefinition,
    private readonly clock: Pick<Clock, "now">,
    readonly close: () => Promise<void>,
  ) {
    let rootCount = 0;
    const newTree = () => new KeyTree(database, rootCount++, () => this.#nodeCount++);
    for (const { name, kind } of sortedStores(definition)) {
      this.#stores.set(name, new LmdbEntries(ORDERS[kind], ORDERS[kind].map(newTree)));
    }
    const metadata = readMetadata(database);
    this.#identity = identityOf(definition);
    this.#nodeCount = metadata?.nodeCount ?? rootCount;
    this.positions = new Map(metadata?.positions);
  }

  entries(store: string): Entries {
    return this.#stores.get(store)!;
  }

  commit(changes: ReadonlyMap<string, Iterable<Change>>, positions: Positions): void {
    this.#transact(positions, () => {
      for (const [store, storeChanges] of changes) {
        const entries = this.#stores.get(store)!;
        for (const change of storeChanges) entries.apply(change);
      }
    });
  }

  clear(): void {
    this.#transact(new Map(), () => this.database.clear());
  }

  #transact(positions: Positions, write: () => void): void {
    this.database.transact(() => {
      write();
      const metadata: Metadata = {
        identity: this.#identity,
        committedAt: this.clock.now(),
        positions: [...positions],
        nodeCount: this.#nodeCount,
      };
      this.database.put(METADATA_KEY, Buffer.from(JSON.stringify(metadata)));
    });
    this.positions = positions;
  }
}

function encodeValue(value: Uint8Array, timestamp: number): Uint8Array {
  const bytes = allocate(TIMESTAMP_BYTES + value.length);
  timestampView.setFloat64(0, timestamp);
  copyRange(timestampBytes, 0, TIMESTAMP_BYTES, bytes, 0);
  copyRange(value, 0, value.length, bytes, TIMESTAMP_BYTES);
  return bytes;
}

function decodeValue(bytes: Uint8Array): StoredValue {
  copyRange(bytes, 0, TIMESTAMP_BYTES, timestampBytes, 0);
  return {
    value: copyOf(bytes, TIMESTAMP_BYTES, bytes.length),
    timestamp: timestampView.getFloat64(0),
  };
}
