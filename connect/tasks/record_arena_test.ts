import type { ProducerRecord } from "../../client/producer/transactional_producer.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { RecordArena } from "./record_arena.ts";

const SIZES = [null, 0, 1, 900, 40_000, 200_000];

/** Returns records with every combination of sizes, whose contents depend on `seed`. */
function recordsOf(seed: number): ProducerRecord[] {
  const bytes = (size: number | null, fill: number) =>
    size === null ? null : new Uint8Array(size).fill(fill);
  return SIZES.flatMap((keySize, i) =>
    SIZES.map((valueSize, j) => ({
      topic: `topic-${seed}`,
      partition: j === 0 ? null : i,
      timestamp: 1_800_000_000_000 + seed + j,
      key: bytes(keySize, seed + i),
      value: bytes(valueSize, 100 + seed + j),
      headers: [[Uint8Array.of(seed), null]],
    }))
  );
}

const comparable = ({ topic, partition, timestamp, key, value, headers }: ProducerRecord) => (
  { topic, partition, timestamp, key: key?.toBase64(), value: value?.toBase64(), headers }
);

Deno.test("RecordArena: copies stay intact until they are released, and are then reused", () => {
  const arena = new RecordArena();
  const fill = (seed: number) => {
    const records = recordsOf(seed);
    return { records, copies: records.map((each) => arena.copy(each)), release: arena.seal() };
  };
  const seen = new Set<ProducerRecord>();
  let inFlight = fill(0);
  for (let seed = 1; seed < 5; seed++) {
    const pending = fill(seed);
    assertEquals(inFlight.copies.map(comparable), inFlight.records.map(comparable));
    for (const copy of inFlight.copies) seen.add(copy);
    inFlight.release();
    inFlight = pending;
  }
  assert(seen.has(inFlight.copies[0]));
});
