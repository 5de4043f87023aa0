/** The wrapper of the `lmdb` package, an optional peer dependency that is loaded on first use. */
import { compareRanges, copyOf, NO_BYTES } from "../../runtime/bytes.ts";

/** Only address space. LMDB grows it on demand, but each time maps the file again. */
const MAP_BYTES = 2 ** 30;

/** Like the package's binary encoding, which allocates a buffer for each key that it reads. */
const KEY_ENCODER = {
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
    target.set(key, start);
    return start + key.length;
  },
  readKey: copyOf,
};

/** One file of ordered pairs. A key has 1 to 1,978 bytes. Nothing is fsynced. */
export interface Database {
  /** The result is valid only until the next call. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** The caller must not modify the result. */
  firstKey(from: Uint8Array, includesFrom: boolean): Uint8Array | undefined;
  /** Runs `write`, which may call `put`, `delete` and `clear`. If it throws, nothing is written. */
  transact(write: () => void): void;
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  clear(): void;
  close(): Promise<void>;
}

export interface Lock {
  release(): Promise<void>;
}

export interface Lmdb {
  /** Creates the files of `filesOf(path)` if they do not exist. */
  open(path: string): Database;
  /** Returns null if any process or thread holds the lock. */
  lock(path: string): Promise<Lock | null>;
}

type Module = typeof import("lmdb");
type Root = import("lmdb").RootDatabase<Uint8Array, Uint8Array>;

export function filesOf(path: string): string[] {
  return [path, `${path}-lock`];
}

export async function loadLmdb(load: () => Promise<Module> = () => import("lmdb")): Promise<Lmdb> {
  const lmdb = await load().catch((cause) => {
    throw new Error(
      `The stateDirectory option needs the "lmdb" package, which failed to load. Run "npm install lmdb", ` +
        `or omit the option to keep the state in memory. Cause: ${cause}`,
      { cause },
    );
  });
  const open = (path: string): Root =>
    lmdb.open({
      path,
      noSubdir: true,
      noSync: true,
      mapSize: MAP_BYTES,
      encoding: "binary",
      keyEncoder: KEY_ENCODER,
    });
  return { open: (path) => new LmdbDatabase(open(path)), lock: (path) => lock(open(path)) };
}

class LmdbDatabase implements Database {
  /** The last seek's cursor stays open until the next seek or write, because advancing it is much cheaper. */
  #cursor: Iterator<Uint8Array> | undefined;
  #cursorKey: Uint8Array = NO_BYTES;
  #isWriting = false;

  constructor(private readonly root: Root) {}

  get(key: Uint8Array): Uint8Array | undefined {
    // The result is a reused buffer, whose `length` property is overridden.
    const bytes = this.root.getBinaryFast(key);
    if (bytes === undefined) return undefined;
    if (bytes.length === 0) return NO_BYTES;
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  firstKey(start: Uint8Array, includesFrom: boolean): Uint8Array | undefined {
    const current = this.#cursorKey;
    if (
      this.#cursor === undefined || includesFrom ||
      compareRanges(start, 0, start.length, current, 0, current.length) !== 0
    ) {
      this.#closeCursor();
      this.#cursor = this.root.getKeys({ start, exclusiveStart: !includesFrom })[Symbol.iterator]();
    }
    const { done, value } = this.#cursor.next();
    if (done || this.#isWriting) this.#closeCursor();
    else this.#cursorKey = value;
    return done ? undefined : value;
  }

  transact(write: () => void): void {
    this.#closeCursor();
    this.#isWriting = true;
    try {
      this.root.transactionSync(write);
    } finally {
      this.#isWriting = false;
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.root.putSync(key, value);
  }

  delete(key: Uint8Array): void {
    this.root.removeSync(key);
  }

  clear(): void {
    this.root.clearSync();
  }

  close(): Promise<void> {
    this.#closeCursor();
    return this.root.close();
  }

  #closeCursor(): void {
    this.#cursor?.return?.();
    this.#cursor = undefined;
  }
}

/**
 * Node.js has no file locks, but LMDB has: its table of readers is backed by locks that the OS releases when a process
 * exits for any reason, so a reused PID does not matter. The holder is the only reader of an empty database.
 */
async function lock(root: Root): Promise<Lock | null> {
  const countReaders = () => root.readerList().match(/^\s*\d+ /gm)?.length ?? 0;
  // The first count avoids a wait inside LMDB if the holder has the same PID in another container.
  if (countReaders() === 0) {
    const transaction = root.useReadTransaction();
    const release = () => {
      transaction.done();
      return root.close();
    };
    if (countReaders() === 1) return { release };
    transaction.done();
  }
  await root.close();
  return null;
}
