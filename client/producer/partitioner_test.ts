import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { hashKey, murmur2, partitionForKey } from "./partitioner.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("partitioner: murmur2 matches Kafka's Java client", () => {
  // The test vectors are from Kafka's `UtilsTest`.
  const vectors: [text: string, hash: number][] = [
    ["21", -973932308],
    ["foobar", -790332482],
    ["a-little-bit-long-string", -985981536],
    ["a-little-bit-longer-string", -1486304829],
    ["lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971],
    ["abc", 479470107],
  ];
  for (const [text, hash] of vectors) assertEquals(murmur2(bytes(text)), hash, text);
});

Deno.test("partitioner: a key that is a view into a larger buffer has the same hash", () => {
  const around = bytes("..foobar..");
  assertEquals(murmur2(around.subarray(2, 8)), -790332482);
});

Deno.test("partitioner: a key always maps to the same partition, and keys spread over all partitions", () => {
  const random = new SeededRandom(1);
  const counts = [0, 0, 0, 0, 0];
  for (let i = 0; i < 1000; i++) {
    const key = random.bytes(i % 20);
    const partition = partitionForKey(key, counts.length);
    assertEquals(partitionForKey(key.slice(), counts.length), partition);
    counts[partition]++;
  }
  assert(counts.every((count) => count > 100), counts.join());
  assertEquals(partitionForKey(bytes("21"), 7), 3, "the sign bit of a negative hash is cleared");
});

Deno.test("murmur2: a range has the same hash as a copy of it", () => {
  const bytes = Uint8Array.from({ length: 16 }, (_, i) => i * 17);
  for (let end = 3; end < bytes.length; end++) {
    assertEquals(murmur2(bytes, 3, end), murmur2(bytes.slice(3, end)));
  }
});

Deno.test("hashKey: an ASCII key has the same hash as its bytes", () => {
  for (const length of [2000, 1024, 25, 24, 3, 0]) {
    const asciiKey = "".padEnd(length, `key-${length}`);
    assertEquals(hashKey({ asciiKey, timestamp: 0 }), murmur2(new TextEncoder().encode(asciiKey)));
  }
});
