/** Keeps the committed state on disk, in one LMDB file per task. */
import type { Clock } from "../../../lib/async/clock.ts";
import { portableClock } from "../../runtime/clock.ts";
import type { StateDefinition, StateStorage, TaskState } from "../model/stores.ts";
import { isReusable, sumOf } from "./backend.ts";
import { type Database, type Lmdb, loadLmdb, type Lock } from "./lmdb.ts";
import { LmdbBackend, type Metadata, readMetadata } from "./lmdb_backend.ts";
import { memoryTaskState } from "./memory_storage.ts";
import { readBootId, StateDirectory } from "./state_directory.ts";
import { BufferedTaskState } from "./task_state.ts";

export interface Machine {
  readonly clock: Pick<Clock, "now">;
  readonly bootId: string | null;
}

/** An error of the file system names only an internal file, so this adds the option and its requirements. */
function failIn({ path }: StateDirectory, cause: unknown): never {
  if (!(cause instanceof Error && "code" in cause)) throw cause;
  throw new Error(
    `Failed to use the state directory ${path}: ${cause.message}. The stateDirectory must be ` +
      "a writable local directory with free space, and must not be deleted while its instance runs",
    { cause },
  );
}

/** Rejects if another instance of the application uses the directory. */
export async function openLmdbStorage(
  parent: string,
  applicationId: string,
  machine?: Machine,
): Promise<StateStorage> {
  const { clock, bootId } = machine ?? { clock: portableClock, bootId: await readBootId() };
  const lmdb = await loadLmdb();
  const directory = new StateDirectory(parent, applicationId, bootId);
  await directory.create().catch((error) => failIn(directory, error));
  const lock = await lmdb.lock(directory.lockPath);
  if (lock === null) {
    throw new Error(
      `The state directory ${directory.path} is locked by another instance of "${applicationId}". ` +
        "Give each instance a separate stateDirectory",
    );
  }
  try {
    const storage = new LmdbStorage(await directory.processId(), lmdb, directory, lock, clock);
    await storage.load();
    return storage;
  } catch (error) {
    await lock.release();
    failIn(directory, error);
  }
}

class LmdbStorage implements StateStorage {
  readonly #openTasks = new Map<string, TaskState>();
  readonly #closedTasks = new Map<
    string,
    { readonly positionSum: number; readonly closedAt: number }
  >();
  #lastOperation: Promise<unknown> = Promise.resolve();
  #closed: Promise<void> | undefined;

  constructor(
    readonly processId: string,
    private readonly lmdb: Lmdb,
    private readonly directory: StateDirectory,
    private readonly lock: Lock,
    private readonly clock: Pick<Clock, "now">,
  ) {}

  async load(): Promise<void> {
    for (const taskId of await this.directory.taskIds()) {
      const metadata = await this.#inspect(taskId);
      if (metadata === undefined) await this.directory.remove(taskId);
      else this.#setClosed(taskId, sumOf(new Map(metadata.positions)));
    }
  }

  open(taskId: string, definition: StateDefinition): Promise<TaskState> {
    if (this.#closed !== undefined) return Promise.reject(new Error("The state storage is closed"));
    // A database costs megabytes of memory and several fsyncs, even if it is empty.
    if (definition.stores.length === 0) return Promise.resolve(memoryTaskState([]));
    return this.#serialize(async () => {
      if (this.#openTasks.has(taskId)) {
        throw new Error(`The state of task ${taskId} is already open`);
      }
      const metadata = await this.#inspect(taskId);
      if (metadata === undefined || !isReusable(metadata, definition, this.clock.now())) {
        await this.#remove(taskId);
      }
      await this.directory.markOpen(taskId);
      const database = this.lmdb.open(this.directory.databasePath(taskId));
      const close = () => this.#serialize(() => this.#closeTask(taskId, database));
      const backend = new LmdbBackend(database, definition, this.clock, close);
      const state = new BufferedTaskState(backend, definition.stores);
      this.#closedTasks.delete(taskId);
      this.#openTasks.set(taskId, state);
      return state;
    });
  }

  localTasks(): Map<string, number> {
    const sums = new Map<string, number>();
    for (const [taskId, { positionSum }] of this.#closedTasks) sums.set(taskId, positionSum);
    for (const [taskId, { positions }] of this.#openTasks) sums.set(taskId, sumOf(positions));
    return sums;
  }

  removeUnused(idleMs: number): Promise<void> {
    // Another instance may hold the lock by now.
    if (this.#closed !== undefined) return Promise.resolve();
    return this.#serialize(async () => {
      for (const [taskId, { closedAt }] of this.#closedTasks) {
        if (this.clock.now() - closedAt >= idleMs) await this.#remove(taskId);
      }
    });
  }

  close(): Promise<void> {
    return this.#closed ??= this.#closeAll();
  }

  async #closeAll(): Promise<void> {
    await this.#lastOperation;
    const results = await Promise.allSettled(
      [...this.#openTasks.values()].map((task) => task.close()),
    );
    await this.lock.release();
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Operations on files must not overlap: a task can be assigned again while its state is being closed or removed. */
  #serialize<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#lastOperation.then(operation).catch((error) =>
      failIn(this.directory, error)
    );
    this.#lastOperation = Promise.allSettled([result]).then(() => {});
    return result;
  }

  /** Undefined unless the task has intact state. */
  async #inspect(taskId: string): Promise<Metadata | undefined> {
    if (!await this.directory.isIntact(taskId)) return undefined;
    const database = this.lmdb.open(this.directory.databasePath(taskId));
    try {
      return readMetadata(database);
    } finally {
      await database.close();
    }
  }

  async #closeTask(taskId: string, database: Database): Promise<void> {
    this.#setClosed(taskId, sumOf(this.#openTasks.get(taskId)!.positions));
    this.#openTasks.delete(taskId);
    await database.close();
    await this.directory.markClosed(taskId);
  }

  #setClosed(taskId: string, positionSum: number): void {
    this.#closedTasks.set(taskId, { positionSum, closedAt: this.clock.now() });
  }

  async #remove(taskId: string): Promise<void> {
    await this.directory.remove(taskId);
    this.#closedTasks.delete(taskId);
  }
}
