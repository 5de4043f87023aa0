/**
 * The stores of one task, as bytes. Stores copy what they are given and what they return. Keys are ordered as
 * unsigned bytes. All calls are synchronous, and iterators tolerate writes between their steps.
 */

export interface StoredValue {
  readonly value: Uint8Array;
  readonly timestamp: number;
}

export interface KeyValueEntry extends StoredValue {
  readonly key: Uint8Array;
}

export interface KeyValueReader {
  get(key: Uint8Array): StoredValue | undefined;
  /** Both bounds are inclusive, and null is unbounded. */
  range(from: Uint8Array | null, to: Uint8Array | null): Iterable<KeyValueEntry>;
}

export interface KeyValueBytes extends KeyValueReader {
  /** A null value deletes the key. */
  put(key: Uint8Array, value: Uint8Array | null, timestamp: number): void;
}

/** `time` and `tag` are non-negative safe integers. `tag` distinguishes entries with the same key and time. */
export interface WindowEntry extends KeyValueEntry {
  readonly time: number;
  readonly tag: number;
}

/** Time bounds are inclusive, and may be negative or infinite. */
export interface WindowReader {
  get(key: Uint8Array, time: number, tag: number): StoredValue | undefined;
  /** A key's entries, ordered by time and tag. */
  fetch(key: Uint8Array, fromTime: number, toTime: number): Iterable<WindowEntry>;
  /** The entries of all keys, ordered by time, key and tag. */
  scan(fromTime: number, toTime: number): Iterable<WindowEntry>;
  /** A small value for the operator's own bookkeeping, such as its stream time. It is committed with the entries. */
  getHeader(): Uint8Array | undefined;
}

export interface WindowBytes extends WindowReader {
  /** A null value deletes the entry. */
  put(
    key: Uint8Array,
    time: number,
    tag: number,
    value: Uint8Array | null,
    timestamp: number,
  ): void;
  /** Deletes the entries with an earlier time, also from the changelog. It is cheap if there are none. */
  expire(beforeTime: number): void;
  setHeader(header: Uint8Array): void;
}

export type StoreKind = "keyValue" | "window";

/** A record of a changelog topic. */
export interface Change {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly timestamp: number;
}

/** The next offset to restore, by `partitionName`. */
export type Positions = ReadonlyMap<string, number>;

/** Writes collect in a buffer, and reach the committed state only after Kafka has committed them. */
export interface TaskState {
  /** These two read their own uncommitted writes. They stay valid across commits and rollbacks. */
  keyValue(store: string): KeyValueBytes;
  window(store: string): WindowBytes;
  committedKeyValue(store: string): KeyValueReader;
  committedWindow(store: string): WindowReader;
  /** The estimated memory of the buffer. */
  readonly bufferedBytes: number;
  /** The buffer's last write to each entry. An entry that was both created and deleted in it may be omitted. */
  changes(store: string): Iterable<Change>;
  /** Adds a changelog record to the buffer. */
  restore(store: string, change: Change): void;
  /** Applies the buffer and updates these positions, atomically. */
  commit(positions: Positions): void;
  /** Discards the buffer. */
  rollback(): void;
  readonly positions: Positions;
  /** Deletes all entries and positions. */
  clear(): void;
  /** Discards the buffer and releases the stores. State on disk remains. */
  close(): Promise<void>;
}

export interface StateDefinition {
  readonly stores: readonly { readonly name: string; readonly kind: StoreKind }[];
  /** State that was written with another identity is discarded. It includes the topic IDs of the changelogs. */
  readonly identity: string;
  /** State whose last commit is older is discarded, because compaction may have removed tombstones since. */
  readonly ageMsMax: number;
}

/** The state of one instance. */
export interface StateStorage {
  /** Stays the same across restarts if the state is on disk. */
  readonly processId: string;
  open(taskId: string, definition: StateDefinition): Promise<TaskState>;
  /** The sum of the positions of each task that has state here, open or not. */
  localTasks(): Map<string, number>;
  /** Deletes the state of tasks that have been closed for at least this long. */
  removeUnused(idleMs: number): Promise<void>;
  close(): Promise<void>;
}
