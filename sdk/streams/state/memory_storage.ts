/** Keeps the committed state in memory. A closed task's state remains until `removeUnused`, in case the task returns. */
import type { Clock } from "../../../lib/async/clock.ts";
import { portableClock } from "../../runtime/clock.ts";
import type {
  Change,
  Positions,
  StateDefinition,
  StateStorage,
  TaskState,
} from "../model/stores.ts";
import { type Backend, type Entries, identityOf, isReusable, sumOf } from "./backend.ts";
import { ByteMap } from "./byte_map.ts";
import { ORDERS } from "./key_layout.ts";
import { BufferedTaskState } from "./task_state.ts";

class MemoryBackend implements Backend {
  readonly #maps: ReadonlyMap<string, ByteMap>;
  positions: Positions = new Map();
  committedAt: number;
  /** Undefined while the task is open. */
  closedAt: number | undefined;

  constructor(
    readonly identity: string,
    stores: StateDefinition["stores"],
    private readonly clock: Pick<Clock, "now">,
  ) {
    this.#maps = new Map(stores.map(({ name, kind }) => [name, new ByteMap(ORDERS[kind])]));
    this.committedAt = clock.now();
  }

  entries(store: string): Entries {
    return this.#maps.get(store)!;
  }

  commit(changes: ReadonlyMap<string, Iterable<Change>>, positions: Positions): void {
    for (const [store, storeChanges] of changes) {
      const map = this.#maps.get(store)!;
      for (const { key, value, timestamp } of storeChanges) {
        if (value === null) map.delete(key);
        else map.set(key, value, timestamp);
      }
    }
    this.positions = positions;
    this.committedAt = this.clock.now();
  }

  clear(): void {
    for (const map of this.#maps.values()) map.clear();
    this.positions = new Map();
  }

  close(): Promise<void> {
    this.closedAt = this.clock.now();
    return Promise.resolve();
  }
}

export function memoryTaskState(stores: StateDefinition["stores"]): TaskState {
  return new BufferedTaskState(new MemoryBackend("", stores, portableClock), stores);
}

export function memoryStorage(
  processId: string,
  clock: Pick<Clock, "now"> = portableClock,
): StateStorage {
  const tasks = new Map<string, MemoryBackend>();
  return {
    processId,
    open(taskId, definition) {
      const previous = tasks.get(taskId);
      if (previous !== undefined && previous.closedAt === undefined) {
        return Promise.reject(new Error(`The state of task ${taskId} is already open`));
      }
      const backend = previous !== undefined && isReusable(previous, definition, clock.now())
        ? previous
        : new MemoryBackend(identityOf(definition), definition.stores, clock);
      backend.closedAt = undefined;
      tasks.set(taskId, backend);
      return Promise.resolve(new BufferedTaskState(backend, definition.stores));
    },
    localTasks: () => new Map([...tasks].map(([id, backend]) => [id, sumOf(backend.positions)])),
    removeUnused(idleMs) {
      for (const [id, { closedAt }] of tasks) {
        if (closedAt !== undefined && clock.now() - closedAt >= idleMs) tasks.delete(id);
      }
      return Promise.resolve();
    },
    close() {
      tasks.clear();
      return Promise.resolve();
    },
  };
}
