/** Puts a write buffer in front of each store of a backend. */
import type {
  Change,
  KeyValueReader,
  Positions,
  StateDefinition,
  TaskState,
  WindowReader,
} from "../model/stores.ts";
import type { Backend } from "./backend.ts";
import { KeyValueStore } from "./key_value_store.ts";
import { WindowStore } from "./window_store.ts";
import { WriteBuffer } from "./write_buffer.ts";

export class BufferedTaskState implements TaskState {
  readonly #stores = new Map<string, KeyValueStore | WindowStore>();
  readonly #buffers: WriteBuffer[] = [];
  #closed: Promise<void> | undefined;

  constructor(private readonly backend: Backend, stores: StateDefinition["stores"]) {
    for (const { name, kind } of stores) {
      const buffer = new WriteBuffer(backend.entries(name));
      this.#buffers.push(buffer);
      this.#stores.set(
        name,
        kind === "window" ? new WindowStore(buffer) : new KeyValueStore(buffer),
      );
    }
  }

  keyValue(name: string): KeyValueStore {
    const store = this.#store(name);
    if (store instanceof KeyValueStore) return store;
    throw new TypeError(`Store "${name}" is a window store, not a key-value store`);
  }

  window(name: string): WindowStore {
    const store = this.#store(name);
    if (store instanceof WindowStore) return store;
    throw new TypeError(`Store "${name}" is a key-value store, not a window store`);
  }

  committedKeyValue(name: string): KeyValueReader {
    return this.keyValue(name).committed;
  }

  committedWindow(name: string): WindowReader {
    return this.window(name).committed;
  }

  get bufferedBytes(): number {
    let bytes = 0;
    for (const buffer of this.#buffers) bytes += buffer.estimatedBytes;
    return bytes;
  }

  get positions(): Positions {
    return this.backend.positions;
  }

  changes(name: string): Iterable<Change> {
    return this.#store(name).buffer.changes();
  }

  restore(name: string, change: Change): void {
    this.#store(name).restore(change);
  }

  commit(positions: Positions): void {
    this.#requireOpen();
    const changes = new Map<string, Iterable<Change>>();
    for (const [name, { buffer }] of this.#stores) {
      if (!buffer.isEmpty) changes.set(name, buffer.changes());
    }
    this.backend.commit(changes, new Map([...this.positions, ...positions]));
    for (const buffer of this.#buffers) buffer.clear();
  }

  rollback(): void {
    for (const store of this.#stores.values()) store.rollback();
  }

  clear(): void {
    this.#requireOpen();
    this.rollback();
    this.backend.clear();
  }

  close(): Promise<void> {
    this.rollback();
    return this.#closed ??= this.backend.close();
  }

  #store(name: string): KeyValueStore | WindowStore {
    const store = this.#stores.get(name);
    if (store !== undefined) return store;
    throw new Error(
      `Store "${name}" is not one of this task's: ${[...this.#stores.keys()].join(", ")}`,
    );
  }

  #requireOpen(): void {
    if (this.#closed !== undefined) throw new Error("The task's state is closed");
  }
}
