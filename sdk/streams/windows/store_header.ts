import type { WindowBytes } from "../model/stores.ts";

const FIELD_BYTES = 8;

/** An operator's progress, stored as big-endian doubles in the header of its window store. */
export class StoreHeader {
  readonly #store: WindowBytes;
  #fields: readonly number[];

  /** `initial` has the fields of a store without a header. */
  constructor(store: WindowBytes, initial: readonly number[]) {
    this.#store = store;
    const bytes = store.getHeader();
    this.#fields = bytes === undefined ? initial : decode(bytes, initial.length);
  }

  get fields(): readonly number[] {
    return this.#fields;
  }

  /** Skips an unchanged header, so that an idle task has nothing to commit. */
  write(fields: readonly number[]): void {
    if (fields.every((field, index) => field === this.#fields[index])) return;
    const view = new DataView(new ArrayBuffer(fields.length * FIELD_BYTES));
    fields.forEach((field, index) => view.setFloat64(index * FIELD_BYTES, field));
    this.#store.setHeader(new Uint8Array(view.buffer));
    this.#fields = fields;
  }
}

function decode(bytes: Uint8Array, count: number): number[] {
  if (bytes.length !== count * FIELD_BYTES) {
    throw new Error(
      `Invalid window store header: got ${bytes.length} bytes, expected ${count * FIELD_BYTES}. ` +
        "Another kind of operator wrote this store. Rename the operator, or reset the application",
    );
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: count }, (_, index) => view.getFloat64(index * FIELD_BYTES));
}
