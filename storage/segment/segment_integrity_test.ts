import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { textBatch } from "../testing/batches.ts";
import { batchAt, rangeOf } from "../testing/test_segments.ts";
import {
  addRange,
  addToDigest,
  type DamagedRange,
  newIntegrity,
  type SegmentIntegrity,
  type Verification,
} from "./segment_integrity.ts";

const INTACT: Verification = {
  damage: [],
  earlierDigest: 7,
  gap: null,
  matchesEpochs: true,
  isBlank: false,
  needsRewrite: false,
  needsTransactions: false,
};
const CORRUPT = { damage: [rangeOf(1)] };
const FLAGS = [
  "isDamaged",
  "isLost",
  "isBlank",
  "isNew",
  "needsRewrite",
  "needsTransactions",
  "needsCopy",
] as const;

type Step = (state: SegmentIntegrity) => void;

const verify = (found: Partial<Verification> | null = {}, meanwhile?: Step): Step => (state) => {
  const before = { ...state };
  meanwhile?.(state);
  state.onVerified(before, found && { ...INTACT, ...found });
};
const suspect: Step = (state) => state.suspect("a read failed");
const lose: Step = (state) => state.onUnavailable(true);
const mix: Step = (state) => state.setNeedsCopy(true);
const compact: Step = (state) => state.onCompacted();
const truncate: Step = (state) => state.onTruncated(300, 3);
const rewrite = (old = newIntegrity(), output = newIntegrity()): Step => (state) =>
  state.onRewritten(old, output);

/** Returns the state of a segment from an earlier run after these steps. */
function after(...steps: Step[]): SegmentIntegrity {
  const state = newIntegrity();
  state.onOpened(1000);
  for (const step of steps) step(state);
  return state;
}

Deno.test("addRange: ranges that touch are merged, and so are all after the first 1024", () => {
  const add = (from: number, to: number) => addRange([rangeOf(1, 4)], rangeOf(from, to));
  assertEquals(add(5, 6), [rangeOf(1, 4), rangeOf(5)]);
  assertEquals([add(4, 6), add(2, 3)], [[rangeOf(1, 6)], [rangeOf(1, 4)]]);
  const missingEnd = { ...rangeOf(4, 4), nextOffset: 9 };
  assertEquals(addRange([rangeOf(1, 4)], missingEnd), [{ ...rangeOf(1, 4), nextOffset: 9 }]);
  const many: DamagedRange[] = [];
  for (let i = 0; i <= 1024; i++) addRange(many, rangeOf(2 * i));
  assertEquals([many.length, many.at(-1)], [1024, rangeOf(2046, 2049)]);
});

Deno.test("addToDigest: the digest covers the records, the whole base offset and the epoch", () => {
  const inEpoch = Object.assign(batchAt(0), { leaderEpoch: 1 });
  const batches = [batchAt(0), batchAt(1), batchAt(2 ** 32), batchAt(0, textBatch(["a"])), inEpoch];
  assertEquals(new Set(batches.map((batch) => addToDigest(0, batch))).size, batches.length);
});

Deno.test("segment integrity: verifications and repairs decide what a segment still needs", () => {
  const badIndexes = verify({ needsRewrite: true, needsTransactions: true });
  const cases: [string, Step[], ...typeof FLAGS[number][]][] = [
    ["intact", [verify()]],
    ["suspect", [suspect, lose], "isDamaged"],
    ["a read fails during the scan", [verify({}, suspect)], "isDamaged"],
    ["a failed read is unexplained", [suspect, verify()], "needsRewrite"],
    ["a rewrite has not helped", [rewrite(), suspect, verify()]],
    ["a failed read is explained", [suspect, verify(CORRUPT)], "isDamaged"],
    ["not verifiable", [suspect, verify(null)]],
    ["zeros", [verify({ ...CORRUPT, isBlank: true })], "isDamaged", "isBlank"],
    ["a replica is down", [verify(CORRUPT), (state) => state.onUnavailable(false)], "isDamaged"],
    ["still lost", [verify(CORRUPT), lose, verify(CORRUPT)], "isDamaged", "isLost"],
    ["restored", [verify(CORRUPT), lose, verify()]],
    ["corrupt indexes", [badIndexes, verify()], "needsRewrite", "needsTransactions"],
    ["mixed", [mix, verify()], "needsCopy"],
    ["re-created", [badIndexes, mix, (state) => state.onRecreated()], "needsTransactions"],
    ["rewritten", [rewrite(after(badIndexes, mix, suspect))], "needsTransactions", "needsCopy"],
    ["partly repaired", [rewrite(after(), after(verify(CORRUPT)))], "isDamaged"],
    ["compacted", [compact], "isNew"],
    ["compacted and verified", [compact, verify()]],
  ];
  for (const [name, steps, ...flags] of cases) {
    const state = after(...steps);
    assertEquals(FLAGS.filter((flag) => state[flag]), flags, name);
    assertEquals(state.needsRepair, flags.some((flag) => flag !== "isNew"), name);
  }
  assert(!after(verify({ matchesEpochs: false })).matchesEpochs);
});

Deno.test("segment integrity: the digest is known only if it covers every batch, all intact", () => {
  const append: Step = (state) => state.onBatch(batchAt(10));
  const cases: [Step[], number | null][] = [
    [[append], null],
    [[verify({}, append)], addToDigest(7, batchAt(10))],
    [[verify(CORRUPT)], null],
    [[verify({}, truncate)], null],
    [[append, truncate, verify()], 7],
    [[rewrite(after(), after(verify()))], 7],
    [[rewrite(after(), after(verify(CORRUPT)))], null],
  ];
  assertEquals(
    cases.map(([steps]) => after(...steps).knownDigest),
    cases.map(([, digest]) => digest),
  );
});

Deno.test("segment integrity: bytes from an earlier run are unchecked until verified or replaced", () => {
  assert(after().unchecked.includesAny(999, 1000));
  const steps: Step[] = [verify(), compact, rewrite(), (state) => state.onTruncated(0, 0)];
  for (const step of steps) assert(after(step).unchecked.isEmpty, `${step}`);
});

Deno.test("segment integrity: the gap after an intact, untruncated segment is returned once", () => {
  const gap = rangeOf(10);
  const state = after(verify({ gap }));
  assertEquals([state.takeOlderGap(), state.takeOlderGap()], [gap, null]);
  assertEquals(after(verify({ gap, ...CORRUPT })).takeOlderGap(), null);
  assertEquals(after(verify({ gap }), truncate).takeOlderGap(), null);
});

Deno.test("segment integrity: a truncation retains only the corrupt offsets below the new end", () => {
  const state = after(verify({ damage: [rangeOf(1), rangeOf(3, 6)] }));
  const corrupt = () => [0, 1, 2, 3, 4, 5, 6].filter((offset) => state.damageAt(offset));
  assertEquals(corrupt(), [1, 3, 4, 5]);
  state.onTruncated(600, 4);
  assertEquals(corrupt(), [1, 3]);
  truncate(state);
  assertEquals([state.damage, state.version], [[rangeOf(1)], 2]);
});
