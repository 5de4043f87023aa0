import { allocate, NO_BYTES, pooledCopy } from "../../runtime/bytes.ts";
import type {
  Change,
  KeyValueBytes,
  KeyValueEntry,
  KeyValueReader,
  StoredValue,
} from "../model/stores.ts";
import { type Entries, type KeyRange, rangeAfter } from "./backend.ts";
import { BY_BYTES } from "./key_layout.ts";
import type { WriteBuffer } from "./write_buffer.ts";

export class KeyValueView implements KeyValueReader {
  constructor(private readonly entries: Pick<Entries, "get" | "first">) {}

  get(key: Uint8Array): StoredValue | undefined {
    return this.entries.get(key);
  }

  range(from: Uint8Array | null, to: Uint8Array | null): Iterable<KeyValueEntry> {
    return this.#iterate({
      order: BY_BYTES,
      from: from === null ? NO_BYTES : pooledCopy(from),
      includesFrom: true,
      to: to === null ? null : successorOf(to),
    });
  }

  *#iterate(range: KeyRange): Generator<KeyValueEntry> {
    for (let entry; (entry = this.entries.first(range)) !== undefined;) {
      // The caller may modify the entry's key.
      range = rangeAfter(range, pooledCopy(entry.key));
      yield entry;
    }
  }
}

export class KeyValueStore extends KeyValueView implements KeyValueBytes {
  readonly committed: KeyValueReader;

  constructor(readonly buffer: WriteBuffer) {
    super(buffer);
    this.committed = new KeyValueView(buffer.committed);
  }

  put(key: Uint8Array, value: Uint8Array | null, timestamp: number): void {
    this.buffer.put(key, value, timestamp);
  }

  restore({ key, value, timestamp }: Change): void {
    this.buffer.put(key, value, timestamp);
  }

  rollback(): void {
    this.buffer.clear();
  }
}

/** The first key after `key`, which is `key` followed by a zero byte. */
function successorOf(key: Uint8Array): Uint8Array {
  const successor = allocate(key.length + 1);
  successor.set(key);
  return successor;
}
