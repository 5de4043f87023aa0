import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { KEY_HASHES, PARTITIONERS } from "./partitioners.ts";
import { Placement } from "./placement.ts";
import { ImportRefusedError } from "./types.ts";
import type { FileRecord } from "../types.ts";

const encode = (text: string) => new TextEncoder().encode(text);

function record(key: string | null, fields: Partial<FileRecord> = {}): FileRecord {
  const defaults = { value: null, headers: [], timestamp: undefined, partition: undefined };
  return { ...defaults, key: key === null ? null : encode(key), ...fields };
}

/** Returns a function that places the records in an empty topic. */
async function placer(records: readonly FileRecord[], partitionCount: number) {
  const optionNames = { discardTimestamps: "", discardPartitions: "", keepPartitions: "" };
  const placement = new Placement({ topic: "t", partitionCount, optionNames });
  records.some((each) => placement.inspect(each));
  await placement.choose(() => Promise.resolve(undefined));
  return () =>
    records.map((record, i) =>
      placement.partitionOf(
        { type: "record", line: i + 1, ordinal: i + 1, record },
        record.key as Uint8Array | null,
      )
    );
}

const hashed = (key: string, count: number) => KEY_HASHES.murmur2(encode(key)) % count;
const KEYS = Array.from({ length: 200 }, (_, i) => `key-${i}`);

Deno.test("KEY_HASHES: each hash is that of librdkafka's partitioner with the same name", () => {
  // kcat produced these keys into 1,000 partitions.
  const keys = ["a", "key-1", "key-2", "张"];
  const partitions = PARTITIONERS.map((name) =>
    keys.map((key) => KEY_HASHES[name](encode(key)) % 1_000)
  );
  assertEquals(partitions, [[524, 640, 702, 359], [907, 538, 480, 989], [76, 238, 619, 716]]);
});

Deno.test("Placement: keys follow their partitioner from any partition count to any other", () =>
  fc.assert(
    fc.asyncProperty(
      fc.record({
        partitioner: fc.constantFrom(...PARTITIONERS),
        from: fc.integer({ min: 2, max: 50 }),
        to: fc.integer({ min: 1, max: 50 }),
        prefix: fc.string(),
        keyCount: fc.integer({ min: 40, max: 200 }),
        statesCount: fc.boolean(),
        isSorted: fc.boolean(),
        hasGaps: fc.boolean(),
      }),
      async ({ partitioner, from, to, prefix, keyCount, statesCount, isSorted, hasGaps }) => {
        const hash = (key: string) => KEY_HASHES[partitioner](encode(key));
        const keys = KEYS.slice(0, keyCount).map((key) => prefix + key);
        if (isSorted) keys.sort((a, b) => hash(a) % from - hash(b) % from);
        const partitionCount = statesCount ? from : undefined;
        const records = keys.map((key, i) =>
          hasGaps && i % 5 === 0
            ? record(key)
            : record(key, { topic: "s", partition: hash(key) % from, partitionCount })
        );
        assertEquals((await placer(records, to))(), keys.map((key) => hash(key) % to));
      },
    ),
    { numRuns: scaled(300) },
  ));

Deno.test("Placement: the keys of a topic with one partition are spread like keys without one", async () => {
  for (const partitionCount of [1, undefined]) {
    const records = KEYS.map((key) => record(key, { topic: "s", partition: 0, partitionCount }));
    assertEquals((await placer(records, 4))(), KEYS.map((key) => hashed(key, 4)));
  }
});

Deno.test("Placement: an application's own partitions are kept if the file is sorted by them", async () => {
  const partitions = KEYS.map((_, i) => i < 150 ? 0 : 1);
  const records = KEYS.map((key, i) => record(key, { topic: "s", partition: partitions[i] }));
  assertEquals((await placer(records, 2))(), partitions);
});

Deno.test("Placement: partitions that a user wrote are kept, however few keys there are", () =>
  fc.assert(
    fc.asyncProperty(fc.array(fc.nat(3), { minLength: 1, maxLength: 6 }), async (partitions) => {
      const records = partitions.map((partition, i) => record(KEYS[i], { partition }));
      assertEquals((await placer(records, 4))(), partitions);
    }),
    { numRuns: scaled(100) },
  ));

Deno.test("Placement: records without a key stay together, even if their partition does not exist", async () => {
  const records = [1, 5, 1, 5].map((partition) =>
    record(null, { topic: "s", partition, partitionCount: 6 })
  );
  assertEquals((await placer(records, 8))(), [1, 5, 1, 5]);
  assertEquals((await placer(records, 3))(), [1, 2, 1, 2]);
});

Deno.test("Placement: refuses a key that has a partition in only some of its records, if they would part", async () => {
  const home = hashed("k", 4);
  const stray = record("k", { partition: (home + 1) % 4 });
  for (const records of [[stray, record("k")], [record("k"), stray]]) {
    assertThrows(await placer(records, 4), ImportRefusedError, "Only some records");
  }
  const harmless = [record("k", { partition: home }), record("k")];
  assertEquals((await placer(harmless, 4))(), [home, home]);
  assertEquals((await placer([stray, record("other")], 4))(), [
    stray.partition,
    hashed("other", 4),
  ]);
});

Deno.test("Placement: follows a topic that gained partitions, and refuses a later key that breaks the pattern", async () => {
  const grown = KEYS.map((key, i) =>
    record(key, { topic: "s", partition: hashed(key, i < 100 ? 3 : 6) })
  );
  assertEquals((await placer(grown, 6))(), KEYS.map((key) => hashed(key, 6)));
  const broken = [...grown, record("k", { topic: "s", partition: (hashed("k", 3) + 1) % 3 })];
  assertThrows(await placer(broken, 6), ImportRefusedError, "Line 201");
});
