/** The wrapper of the `lmdb` package, an optional peer dependency that is loaded on first use. */
import { NO_BYTES } from "../model/bytes.ts";

/** Only address space. LMDB grows it on demand, but each time maps the file again. */
const MAP_BYTES = 2 ** 30;

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One file of ordered pairs. A key has 1 to 1,978 bytes. Nothing is fsynced. */
export interface Database {
  /** The result is valid only until the next call. */
  get(key: Uint8Array): Uint8Array | undefined;
  first(from: Uint8Array, includesFrom: boolean): Pair | undefined;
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
      keyEncoding: "binary",
    });
  return { open: (path) => wrap(open(path)), lock: (path) => lock(open(path)) };
}

function wrap(root: Root): Database {
  return {
    get(key) {
      // The result is a reused buffer, whose `length` property is overridden.
      const bytes = root.getBinaryFast(key);
      if (bytes === undefined) return undefined;
      if (bytes.length === 0) return NO_BYTES;
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    },
    first(start, includesFrom) {
      for (const pair of root.getRange({ start, exclusiveStart: !includesFrom })) return pair;
      return undefined;
    },
    transact: (write) => root.transactionSync(write),
    put: (key, value) => void root.putSync(key, value),
    delete: (key) => void root.removeSync(key),
    clear: () => root.clearSync(),
    close: () => root.close(),
  };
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
