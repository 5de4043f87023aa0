/** The input of each workload, and the check of its output. `application.js` has the topologies. */
import { SeededRandom } from "../../lib/testing/seeded_random.ts";

export const WORDS_PER_LINE = 10;
export const VOCABULARY = 50_000;

/** Orders are 1 ms apart, and each has one payment. */
const PAYMENT_DELAY_MS = 3_000;

/** A window opens every millisecond, and closes within 11 s of its partition's stream time. */
const OPEN_WINDOWS_MAX = 12_000;

export interface InputRecord {
  readonly topic: string;
  readonly key: string | null;
  readonly value: string;
  /** Milliseconds since the first record. */
  readonly time: number;
}

export interface OutputCheck {
  /** Throws if the record is wrong or repeated. */
  add(key: string, value: Uint8Array): void;
  /** Throws if a result is missing. */
  finish(): void;
}

export interface Workload {
  /** The name in `application.js` and `Application.java`. */
  readonly id: string;
  readonly topics: readonly string[];
  /** The name of its repartition topic, if it has one. */
  readonly repartition?: string;
  /** The number of words or input records. */
  readonly records: number;
  input(): Iterable<InputRecord>;
  check(): OutputCheck;
}

const decoder = new TextDecoder();

const countOf = ({ buffer, byteOffset }: Uint8Array) =>
  Number(new DataView(buffer, byteOffset).getBigInt64(0));

/** The frequency of a word is inversely proportional to its rank, as in natural text (Zipf's law). */
function* linesOf(count: number): Generator<string[]> {
  const random = new SeededRandom(1);
  const word = () => `word${Math.floor((VOCABULARY + 1) ** random.fraction()).toString(36)}`;
  for (let i = 0; i < count; i++) yield Array.from({ length: WORDS_PER_LINE }, word);
}

/** Kafka Streams skips some of a word's counts, so they must only increase, and end at the total. */
export function wordCount(words: number): Workload {
  const lines = Math.ceil(words / WORDS_PER_LINE);
  const totals = new Map<string, number>();
  for (const line of linesOf(lines)) {
    for (const word of line) totals.set(word, (totals.get(word) ?? 0) + 1);
  }
  return {
    id: "words",
    topics: ["lines"],
    repartition: "words",
    records: lines * WORDS_PER_LINE,
    input: () =>
      linesOf(lines).map((line, time) => ({
        topic: "lines",
        key: null,
        value: line.join(" "),
        time,
      })),
    check() {
      const counts = new Map<string, number>();
      return {
        add(word, value) {
          const count = countOf(value);
          if (count <= (counts.get(word) ?? 0) || count > (totals.get(word) ?? 0)) {
            throw new Error(`unexpected count ${count} for "${word}"`);
          }
          counts.set(word, count);
        },
        finish() {
          for (const [word, total] of totals) {
            const count = counts.get(word) ?? 0;
            if (count !== total) throw new Error(`"${word}" has count ${count}, expected ${total}`);
          }
        },
      };
    },
  };
}

/** Multiplying by an odd number permutes the 32-bit integers, so keys are unique but not sorted. */
const keyOf = (index: number) => `${(Math.imul(index, 0x9e3779b1) >>> 0).toString(16)}-${index}`;

/** Accepts one result for each of the first `count` keys, and requires it for the first `required`. */
function onePerKey(
  count: number,
  isValid: (index: number, value: Uint8Array) => boolean,
  required = count,
): OutputCheck {
  const isSeen = new Uint8Array(count);
  return {
    add(key, value) {
      const index = Number(key.slice(key.indexOf("-") + 1));
      if (key !== keyOf(index) || isSeen[index] !== 0 || !isValid(index, value)) {
        throw new Error(`wrong or repeated result for "${key}"`);
      }
      isSeen[index] = 1;
    },
    finish() {
      const missing = isSeen.indexOf(0);
      if (missing === -1 || missing >= required) return;
      throw new Error(`no result for "${keyOf(missing)}"`);
    },
  };
}

const orderOf = (index: number) => `{"customer":${index % 9973},"item":"A-${index}","quantity":1}`;
const paymentOf = (index: number) => `{"cents":${index % 99_991},"currency":"EUR","method":"card"}`;

export function windowedJoin(records: number): Workload {
  const pairs = Math.ceil(records / 2);
  return {
    id: "join",
    topics: ["orders", "payments"],
    records: 2 * pairs,
    *input() {
      for (let i = 0; i < pairs; i++) {
        yield { topic: "orders", key: keyOf(i), value: orderOf(i), time: i };
        yield { topic: "payments", key: keyOf(i), value: paymentOf(i), time: i + PAYMENT_DELAY_MS };
      }
    },
    check: () =>
      onePerKey(pairs, (i, value) => decoder.decode(value) === `${orderOf(i)}|${paymentOf(i)}`),
  };
}

/** The part `from` to `to` (exclusive) of an endless input, in which each record opens a window for a new key. */
export function expiringWindows(applicationId: string, from: number, to: number): Workload {
  const topic = `${applicationId}-visits`;
  return {
    id: "windows",
    topics: [topic],
    records: to - from,
    *input() {
      for (let i = from; i < to; i++) yield { topic, key: keyOf(i), value: "/", time: i };
    },
    check: () => onePerKey(to, (_, value) => countOf(value) === 1, to - OPEN_WINDOWS_MAX),
  };
}
