/**
 * An object store in a directory, which several processes and threads may share. A key is the
 * relative path of a file.
 *
 * A write fills and fsyncs a temporary file, and renames it under the store's lock. The locks are
 * `flock` locks, because they also exclude other threads of this process, unlike POSIX record locks.
 */
import { rmdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { SerialQueue } from "../async/serial_queue.ts";
import { crc32c } from "../crypto/crc32c.ts";
import { PRIVATE_DIRECTORY_MODE } from "../fs/file_permissions.ts";
import {
  type ListedObject,
  type ListOptions,
  type ListPage,
  type ObjectStore,
  type PutOptions,
  type RequestObserver,
  type StoredObject,
  StoreError,
  type StreamedBody,
} from "./object_store.ts";
import {
  BodyError,
  checkKey,
  checkPrefix,
  closedError,
  conflictError,
  FAILURE_STATUS,
  GET_BYTES_MAX,
  markBodyErrors,
  missingRangeError,
  PAGE_ITEMS_MAX,
  verifiedChunks,
} from "./store_rules.ts";

/** The directory of the lock file and the temporary files. Listings omit it. */
const STAGING = ".staging";
const LOCK_FILE = "lock";
const TEMPORARY_NAME = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\.tmp$/;

const LOCK_RETRY_MS = 2;
const LOCK_TIMEOUT_MS = 30_000;

const codeOf = (error: unknown): string => (error as { code?: string } | null)?.code ?? "";

/** Resolves to null if the path does not exist, or is not the expected kind of file. */
async function unlessAbsent<T>(operation: Promise<T>): Promise<T | null> {
  try {
    return await operation;
  } catch (error) {
    if (["ENOENT", "ENOTDIR", "EISDIR"].includes(codeOf(error))) return null;
    throw error;
  }
}

async function syncDirectory(path: string): Promise<void> {
  if (Deno.build.os === "windows") return; // Windows cannot fsync a directory.
  using directory = await unlessAbsent(Deno.open(path));
  await directory?.sync();
}

/** Nodes with different users can share a store through its group, as far as their umask allows. */
const FILE_MODE = 0o660;
const DIRECTORY_MODE = 0o770;

/** A root that the operator has not created is shared with no other user. Its parents are not the store's. */
function modeOf(directory: string, root: string): number | undefined {
  if (directory === root) return PRIVATE_DIRECTORY_MODE;
  return directory.length > root.length ? DIRECTORY_MODE : undefined;
}

/** Creates a directory of the store in `root`, and its parents, durably. */
async function createDirectory(path: string, root: string): Promise<void> {
  if ((await unlessAbsent(Deno.stat(path)))?.isDirectory) return;
  if (dirname(path) !== path) await createDirectory(dirname(path), root);
  await Deno.mkdir(path, { recursive: true, mode: modeOf(path, root) });
  await syncDirectory(dirname(path));
}

/** Returns false if the file ends before `target` is full. */
async function readFully(file: Deno.FsFile, target: Uint8Array): Promise<boolean> {
  for (let filled = 0; filled < target.length;) {
    const read = await file.read(target.subarray(filled));
    if (read === null) return false;
    filled += read;
  }
  return true;
}

/** Timestamps are coarse and checksums can collide, so a version has both. */
const versionOf = ({ size, mtime }: Deno.FileInfo, crc: number): string =>
  `${size}-${crc.toString(16)}-${mtime?.getTime()}`;

export class DirectoryStore implements ObjectStore {
  private readonly root: string;
  private readonly staging: string;
  /** Only one request of this client at a time polls for the lock. */
  private readonly lockQueue = new SerialQueue();
  private isClosed = false;

  /** The first write creates the directory. */
  constructor(root: string, private readonly observer: RequestObserver = () => {}) {
    this.root = resolve(root);
    this.staging = join(this.root, STAGING);
  }

  put(key: string, body: Uint8Array | StreamedBody, options: PutOptions = {}): Promise<string> {
    return this.request("PUT", `write ${key}`, async () => {
      const path = this.pathOf(key);
      const temporary = join(this.staging, `${crypto.randomUUID()}.tmp`);
      using file = await this.locked(() => this.createTemporary(temporary));
      try {
        const version = await this.fill(file, key, body);
        await this.locked(async () => {
          const { condition } = options;
          if (condition && condition.version !== ((await this.read(key))?.version ?? null)) {
            throw conflictError(key);
          }
          await createDirectory(dirname(path), this.root);
          await Deno.rename(temporary, path);
        });
        await syncDirectory(dirname(path));
        return version;
      } catch (error) {
        await unlessAbsent(Deno.remove(temporary));
        throw error;
      }
    });
  }

  get(key: string): Promise<StoredObject | null> {
    return this.request("GET", `read ${key}`, () => this.read(key));
  }

  readRange(key: string, position: number, target: Uint8Array): Promise<void> {
    return this.request("GET", `read ${key}`, async () => {
      using file = await unlessAbsent(Deno.open(this.pathOf(key)));
      const status = await file?.stat();
      if (file !== null && status?.isFile && position + target.length <= status.size) {
        await file.seek(position, Deno.SeekMode.Start);
        if (await readFully(file, target)) return;
      }
      throw missingRangeError(key, position, target.length);
    }, 206);
  }

  list(prefix: string, { isShallow = false, cursor = "" }: ListOptions = {}): Promise<ListPage> {
    return this.request("LIST", `list "${prefix}"`, async () => {
      checkPrefix(prefix);
      const objects: ListedObject[] = [];
      const prefixes: string[] = [];
      let last = cursor;
      for await (const key of this.walk(prefix, cursor, isShallow)) {
        if (objects.length + prefixes.length === PAGE_ITEMS_MAX) {
          return { objects, prefixes, next: last };
        }
        last = key;
        if (key.endsWith("/")) prefixes.push(key);
        else {
          const status = await unlessAbsent(Deno.stat(join(this.root, key)));
          if (status !== null) objects.push({ key, size: status.size });
        }
      }
      return { objects, prefixes, next: null };
    });
  }

  async delete(keys: readonly string[]): Promise<void> {
    for (let from = 0; from < keys.length; from += PAGE_ITEMS_MAX) {
      const batch = keys.slice(from, from + PAGE_ITEMS_MAX);
      await this.request("DELETE", `delete ${batch[0]}`, async () => {
        const paths = batch.map((key) => this.pathOf(key));
        const changed = await this.locked(() => this.remove(paths));
        for (const directory of changed) await syncDirectory(directory);
      });
    }
  }

  /** Requests in flight fail after their current system call. */
  close(): void {
    this.isClosed = true;
  }

  private checkOpen(): void {
    if (this.isClosed) throw closedError();
  }

  private pathOf(key: string): string {
    checkKey(key);
    if (key.split("/")[0].toLowerCase() !== STAGING) return join(this.root, key);
    throw new StoreError("misconfigured", `invalid object key "${key}": ${STAGING} is reserved`);
  }

  private async request<T>(
    method: Parameters<RequestObserver>[0],
    operation: string,
    run: () => Promise<T>,
    successStatus = 200,
  ): Promise<T> {
    this.checkOpen();
    try {
      const result = await run();
      this.checkOpen();
      this.observer(method, result === null ? 404 : successStatus);
      return result;
    } catch (cause) {
      if (cause instanceof BodyError) throw cause.cause;
      const error = cause instanceof StoreError ? cause : this.explain(operation, cause as Error);
      this.observer(method, FAILURE_STATUS[error.failure]);
      throw error;
    }
  }

  private explain(operation: string, cause: Error): StoreError {
    const message = `failed to ${operation} in ${this.root}: ${cause.message}`;
    return ["EACCES", "EPERM", "EROFS", "ENOTDIR", "EEXIST"].includes(codeOf(cause))
      ? new StoreError("misconfigured", `${message}; check that it is a writable directory`)
      : new StoreError("unavailable", message);
  }

  /** Polls for the lock, because a blocking call could neither time out nor be canceled. */
  private locked<T>(run: () => Promise<T>): Promise<T> {
    const deadlineMs = performance.now() + LOCK_TIMEOUT_MS;
    return this.lockQueue.run(async () => {
      await createDirectory(this.staging, this.root);
      using lock = await Deno.open(join(this.staging, LOCK_FILE), {
        write: true,
        create: true,
        mode: FILE_MODE,
      });
      while (!await lock.tryLock(true)) {
        this.checkOpen();
        if (performance.now() > deadlineMs) {
          throw new Error(`another process has held its lock for ${LOCK_TIMEOUT_MS} ms`);
        }
        await new Promise((resolve) => setTimeout(resolve, LOCK_RETRY_MS));
      }
      this.checkOpen();
      return await run();
    });
  }

  /** A writer locks its temporary file, so an unlocked one is left from a crash. Needs the lock. */
  private async removeAbandoned(): Promise<void> {
    for await (const { name } of Deno.readDir(this.staging)) {
      if (!TEMPORARY_NAME.test(name)) continue;
      const path = join(this.staging, name);
      using file = await unlessAbsent(Deno.open(path, { write: true }));
      if (await file?.tryLock(true)) await unlessAbsent(Deno.remove(path));
    }
  }

  private async createTemporary(path: string): Promise<Deno.FsFile> {
    await this.removeAbandoned();
    const file = await Deno.open(path, { write: true, createNew: true, mode: FILE_MODE });
    try {
      await file.lock(true);
      return file;
    } catch (error) {
      file.close();
      throw error;
    }
  }

  /** Writes and fsyncs the body, and returns its version. */
  private async fill(
    file: Deno.FsFile,
    key: string,
    body: Uint8Array | StreamedBody,
  ): Promise<string> {
    const isBuffer = body instanceof Uint8Array;
    for await (const chunk of isBuffer ? [body] : markBodyErrors(verifiedChunks(key, body))) {
      this.checkOpen();
      for (let sent = 0; sent < chunk.length;) sent += await file.write(chunk.subarray(sent));
    }
    await file.sync();
    return versionOf(await file.stat(), isBuffer ? crc32c(body) : body.crc32c);
  }

  private async read(key: string): Promise<StoredObject | null> {
    using file = await unlessAbsent(Deno.open(this.pathOf(key)));
    const status = await file?.stat();
    if (file === null || !status?.isFile) return null;
    if (status.size > GET_BYTES_MAX) {
      throw new StoreError("corrupt", `object ${key} is larger than ${GET_BYTES_MAX} bytes`);
    }
    const bytes = new Uint8Array(status.size);
    if (!await readFully(file, bytes)) throw new Error("the file was truncated during the read");
    return { bytes, version: versionOf(status, crc32c(bytes)) };
  }

  /** Yields the keys after `cursor` in order. Empty directories are omitted, as S3 has none. */
  private async *walk(prefix: string, cursor: string, isShallow: boolean): AsyncGenerator<string> {
    this.checkOpen();
    const entries = await unlessAbsent(Array.fromAsync(Deno.readDir(join(this.root, prefix))));
    const keys = (entries ?? [])
      .filter(({ isFile, isDirectory }) => isFile || isDirectory)
      .map(({ name, isFile }) => isFile ? prefix + name : `${prefix}${name}/`)
      .filter((key) => !key.startsWith(`${STAGING}/`));
    for (const key of keys.sort()) {
      if (!key.endsWith("/")) {
        if (key > cursor) yield key;
      } else if (isShallow) {
        if (key > cursor && !(await this.walk(key, "", false).next()).done) yield key;
      } else if (key > cursor || cursor.startsWith(key)) yield* this.walk(key, cursor, false);
    }
  }

  /** Removes files and the directories that become empty. Returns the directories to fsync. */
  private async remove(paths: readonly string[]): Promise<Set<string>> {
    await this.removeAbandoned();
    for (const path of paths) {
      if ((await unlessAbsent(Deno.lstat(path)))?.isDirectory === false) await Deno.remove(path);
    }
    const changed = new Set<string>();
    for (let directory of new Set(paths.map((path) => dirname(path)))) {
      while (directory !== this.root && await removeIfEmpty(directory)) {
        directory = dirname(directory);
      }
      changed.add(directory);
    }
    return changed;
  }
}

/** Returns false if the directory still has entries. */
async function removeIfEmpty(path: string): Promise<boolean> {
  try {
    await unlessAbsent(rmdir(path));
    return true;
  } catch (error) {
    if (["ENOTEMPTY", "EEXIST", "EBUSY"].includes(codeOf(error))) return false;
    throw error;
  }
}
