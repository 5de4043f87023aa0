/**
 * Generates the records that every writer produces. They are deterministic for a seed and cover all
 * edge cases.
 */
import type { Random } from "../../../lib/random.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { Bytes, CompatRecord } from "./lines.ts";

export interface GeneratorOptions {
  readonly seed: number;
  readonly count: number;
  readonly partitions: number;
}

/** November 14, 2023: old enough to differ from any timestamp that a broker would assign. */
const FIRST_TIMESTAMP = 1_700_000_000_000;

/** One in this many records is large. */
const LARGE_EVERY = 20_000;
const LARGE_REPEATS = 15_000;

const WORDS = ["paid", "sent", "überfällig", "注文", "🚲", "returned", "lost", "kept", "unknown"];

const utf8 = (text: string) => new TextEncoder().encode(text);

/** Draws random numbers, words and bytes. */
class RandomValues {
  constructor(private readonly random: Random) {}

  /** Returns an integer from `low` to `high`, inclusive. */
  integer(low: number, high: number): number {
    return low + Math.floor(this.random.fraction() * (high - low + 1));
  }

  chance(fraction: number): boolean {
    return this.random.fraction() < fraction;
  }

  word(): string {
    return WORDS[this.integer(0, WORDS.length - 1)];
  }

  bytes(low: number, high: number): Uint8Array {
    return this.random.bytes(this.integer(low, high));
  }
}

/**
 * Generates records with null, empty, binary, text and large fields, and with non-monotonic
 * timestamps.
 */
export function* generateRecords(
  { seed, count, partitions }: GeneratorOptions,
): Generator<CompatRecord> {
  const values = new RandomValues(new SeededRandom(seed));
  const offsets = new Array<number>(partitions).fill(0);
  for (let i = 0; i < count; i++) {
    const partition = Math.min(values.integer(0, partitions), partitions - 1); // Skewed to the last.
    const timestamp = FIRST_TIMESTAMP + i * 10 + values.integer(-500, 500);
    const key = keyOf(values);
    yield {
      partition,
      offset: offsets[partition]++,
      timestamp,
      key,
      value: valueOf(values, i, key),
      headers: headersOf(values),
    };
  }
}

function keyOf(values: RandomValues): Bytes {
  if (values.chance(0.1)) return null;
  if (values.chance(0.02)) return utf8("");
  if (values.chance(0.3)) return values.bytes(1, 16);
  return utf8(`customer-${values.integer(0, 4999)}`);
}

function valueOf(values: RandomValues, i: number, key: Bytes): Bytes {
  if (i % LARGE_EVERY === LARGE_EVERY / 2) {
    return utf8(`${values.word()} ${i}; `.repeat(LARGE_REPEATS));
  }
  // kafka-python requires a key or a value.
  if (values.chance(0.02)) return key === null ? utf8("") : null;
  if (values.chance(0.01)) return utf8("");
  if (values.chance(0.1)) return values.bytes(1, 60);
  const order = {
    order: i,
    state: values.word(),
    amount: values.integer(1, 99_999),
    note: values.word(),
  };
  return utf8(JSON.stringify(order));
}

function headersOf(values: RandomValues): [Uint8Array, Bytes][] {
  if (values.chance(0.5)) return [];
  const headers: [Uint8Array, Bytes][] = [[utf8("trace"), utf8(`span ${values.integer(0, 1e6)}`)]];
  if (values.chance(0.3)) headers.push([utf8("trace"), utf8(values.word())]);
  if (values.chance(0.2)) headers.push([utf8("größe"), null]);
  if (values.chance(0.2)) headers.push([utf8("flag"), utf8("")]);
  return headers;
}
