/** Applies random operations to a `TaskState` and to plain maps, and requires the same results. */
import { Buffer } from "node:buffer";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type {
  KeyValueEntry,
  KeyValueReader,
  TaskState,
  WindowEntry,
  WindowReader,
} from "../../model/stores.ts";
import { memoryTaskState } from "../memory_storage.ts";
import { DEFINITION, text } from "./fixtures.ts";

interface Row {
  readonly key: string;
  readonly time: number;
  readonly tag: number;
  readonly value: string;
  readonly timestamp: number;
}

interface Contents {
  readonly table: Map<string, Row>;
  readonly windows: Map<string, Row>;
  header: string | undefined;
}

/** The long ones end around the boundaries of LMDB's key segments. */
const KEY_PREFIX_LENGTHS = [0, 0, 0, 0, 0, 0, 1002, 1022, 1023, 2047, 5000];
const KEY_BYTES = [0, 1, 0x61, 0xff];
const VALUE_LENGTHS = [0, 1, 8, 8, 8, 33, 300, 3000, 5000, 70_000];
const TIMES = [0, 1, 2, 3, 255, 256, 2 ** 32, 2 ** 32 + 1, Number.MAX_SAFE_INTEGER];
const BOUNDS = [...TIMES, -Infinity, -1, 1.5, Infinity];
const TAGS = [0, 1, Number.MAX_SAFE_INTEGER];

const raw = (text: string) => Buffer.from(text, "latin1");
const idOf = ({ key, time, tag }: Pick<Row, "key" | "time" | "tag">) => `${time} ${tag} ${key}`;
const compare = (a: Row, b: Row) =>
  a.time - b.time || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0) || a.tag - b.tag;
const sorted = (rows: Map<string, Row>) => [...rows.values()].sort(compare);
const empty = (): Contents => ({ table: new Map(), windows: new Map(), header: undefined });
const copy = ({ table, windows, header }: Contents): Contents => ({
  table: new Map(table),
  windows: new Map(windows),
  header,
});

/** Overwrites the entry afterward, which must affect neither the store nor the iterator. */
function rowOf(entry: KeyValueEntry & Partial<WindowEntry>): Row {
  const { key, time = 0, tag = 0, value, timestamp } = entry;
  const row = { key: text(key), time, tag, value: text(value), timestamp };
  key.fill(7);
  value.fill(7);
  return row;
}

export class Model {
  readonly #random: SeededRandom;
  #current = empty();
  #committed = empty();
  /** Receives only the changelog records. */
  #replica = memoryTaskState(DEFINITION.stores);

  constructor(
    seed: number,
    private state: TaskState,
    private readonly reopen: () => Promise<TaskState>,
  ) {
    this.#random = new SeededRandom(seed);
  }

  async step(): Promise<void> {
    const choice = this.#random.below(200);
    if (choice < 120) this.#write();
    else if (choice < 150) {
      this.#read(this.state.keyValue("table"), this.state.window("windows"), this.#current);
    } else if (choice < 160) this.#readCommitted(this.state);
    else if (choice < 168) this.#scanWhileWriting();
    else if (choice < 174) this.#expire();
    else if (choice < 180) {
      this.state.window("windows").setHeader(raw(this.#current.header = this.#value()));
    } else if (choice < 195) this.#commit();
    else {
      if (choice < 198) this.state.rollback();
      else if (choice < 199) this.state = await this.reopen();
      else this.#clear();
      this.#current = copy(this.#committed);
    }
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)];
  }

  #key(): string {
    const suffix = Array.from({ length: this.#random.below(3) }, () => this.#pick(KEY_BYTES));
    return "a".repeat(this.#pick(KEY_PREFIX_LENGTHS)) + String.fromCharCode(...suffix);
  }

  #value(): string {
    const length = this.#pick(VALUE_LENGTHS);
    return text(this.#random.bytes(Math.min(length, 8))).padStart(length, "v");
  }

  /** Prefers existing entries, which random keys would rarely hit. */
  #target(store: "table" | "windows"): Pick<Row, "key" | "time" | "tag"> {
    const rows = [...this.#pick([this.#current, this.#committed])[store].values()];
    if (rows.length > 0 && this.#random.below(2) === 0) return this.#pick(rows);
    if (store === "table") return { key: this.#key(), time: 0, tag: 0 };
    return { key: this.#key(), time: this.#pick(TIMES), tag: this.#pick(TAGS) };
  }

  #write(): void {
    const store = this.#pick(["table", "windows"] as const);
    const { key, time, tag } = this.#target(store);
    const row = { key, time, tag, value: this.#value(), timestamp: this.#pick(TIMES) };
    const keyBytes = raw(key);
    const value = this.#random.below(3) === 0 ? null : raw(row.value);
    if (store === "table") this.state.keyValue(store).put(keyBytes, value, row.timestamp);
    else this.state.window(store).put(keyBytes, time, tag, value, row.timestamp);
    keyBytes.fill(7);
    value?.fill(7);
    if (value === null) this.#current[store].delete(idOf(row));
    else this.#current[store].set(idOf(row), row);
  }

  #expire(): void {
    const beforeTime = this.#pick(BOUNDS);
    this.state.window("windows").expire(beforeTime);
    for (const [id, { time }] of this.#current.windows) {
      if (time < beforeTime) this.#current.windows.delete(id);
    }
  }

  #commit(): void {
    for (const { name } of DEFINITION.stores) {
      for (const change of this.state.changes(name)) this.#replica.restore(name, change);
    }
    this.#replica.commit(new Map());
    this.state.commit(new Map());
    this.#committed = copy(this.#current);
    assertEquals(this.state.bufferedBytes, 0);
    this.#readCommitted(this.#replica);
  }

  #clear(): void {
    this.state.clear();
    this.#replica.clear();
    this.#committed = empty();
  }

  #readCommitted(state: TaskState): void {
    this.#read(state.committedKeyValue("table"), state.committedWindow("windows"), this.#committed);
  }

  #read(table: KeyValueReader, windows: WindowReader, expected: Contents): void {
    const [from, to] = [1, 2].map(() =>
      this.#random.below(2) === 0 ? null : this.#target("table").key
    );
    assertEquals(
      Array.from(
        table.range(from === null ? null : raw(from), to === null ? null : raw(to)),
        rowOf,
      ),
      sorted(expected.table).filter(({ key }) => key >= (from ?? key) && key <= (to ?? key)),
    );
    const row = this.#target("table");
    const stored = table.get(raw(row.key));
    assertEquals(stored && rowOf({ ...stored, key: raw(row.key) }), expected.table.get(idOf(row)));

    const { key, time, tag } = this.#target("windows");
    const [fromTime, toTime] = [this.#pick(BOUNDS), this.#pick(BOUNDS)].sort((a, b) => a - b);
    const rows = sorted(expected.windows).filter(({ time }) => time >= fromTime && time <= toTime);
    assertEquals(Array.from(windows.scan(fromTime, toTime), rowOf), rows);
    assertEquals(
      Array.from(windows.fetch(raw(key), fromTime, toTime), rowOf),
      rows.filter((row) => row.key === key),
    );
    const entry = windows.get(raw(key), time, tag);
    assertEquals(
      entry && rowOf({ ...entry, key: raw(key), time, tag }),
      expected.windows.get(idOf({ key, time, tag })),
    );
    const header = windows.getHeader();
    assertEquals(header && text(header), expected.header);
  }

  /** Each step must return the next entry that exists at that moment. */
  #scanWhileWriting(): void {
    const store = this.#pick(["table", "windows"] as const);
    const entries = store === "table"
      ? this.state.keyValue(store).range(null, null)
      : this.state.window(store).scan(-Infinity, Infinity);
    let previous: Row | undefined;
    const next = () =>
      sorted(this.#current[store]).find((row) => !previous || compare(row, previous) > 0);
    for (const entry of entries) {
      const expected = next();
      previous = rowOf(entry);
      assertEquals(previous, expected);
      if (this.#random.below(30) === 0) this.#commit();
      else if (this.#random.below(3) === 0) this.#write();
    }
    assertEquals(next(), undefined);
  }
}
