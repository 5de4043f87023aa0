import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { batchOfSize } from "../testing/batches.ts";
import {
  assertDamage,
  BATCH,
  damageOf,
  flip,
  lengthOf,
  offsets,
  rewrite,
  segmented,
  upTo,
} from "../testing/segmented_log.ts";
import { TestLog } from "../testing/test_log.ts";
import { DamagedLogError } from "./damage.ts";

Deno.test("damage: a flipped bit in a record that whole batches follow takes nothing away", () => {
  const test = segmented(9);
  rewrite(test, 3, flip(BATCH + 70));
  const damage = damageOf(test);
  assertDamage(damage, 3, [100, 200], [4, 4]);
  assertEquals(damage.kind, "checksum");
});

Deno.test("damage: it is told with file, position, offsets and what to do", () => {
  const test = segmented(9);
  rewrite(test, 3, flip(BATCH + 70));
  const { message } = assertThrows(() => test.crash(), DamagedLogError);
  assertMatch(
    message,
    /^the batch at position 100 of \/data\/topic-0\/0+3\.log has a wrong checks/,
  );
  assertMatch(message, /whole batches follow it, from position 200 on: offset 4 damaged/);
  assertMatch(message, /restore the folder .*takhin log repair \/data\/topic-0` .*--apply/);
});

Deno.test("damage: a length that was changed does not hide what follows", () => {
  for (const length of [0, 13, 30, 60, 87, 89, 150, 200, 1 << 30, -1]) {
    const test = segmented(9);
    rewrite(test, 3, (bytes) => lengthOf(bytes, 0, length));
    assertDamage(damageOf(test), 3, [0, 100], [3, 3]);
  }
});

Deno.test("damage: garbage over several batches is told as one range", () => {
  for (const garbage of [0, 2, 0xab]) {
    const test = segmented(12);
    rewrite(test, 6, (bytes) => void bytes.fill(garbage, 20, 190));
    assertDamage(damageOf(test), 6, [0, 200], [6, 7]);
  }
});

Deno.test("damage: an offset that goes back is damage, at the very end too", () => {
  const test = segmented(5);
  rewrite(test, 3, (bytes) => void (new BatchView(bytes, BATCH).baseOffset = 3));
  const damage = damageOf(test);
  assertDamage(damage, 3, [100, 200], [4, null]);
  assertEquals(damage.kind, "offset");
});

Deno.test("damage: of an offset that leaps, the batch that leaps is told, not those behind it", () => {
  for (const offset of [7000, 2 ** 40]) {
    const test = new TestLog();
    for (let i = 0; i < 6; i++) test.appendBatch(batchOfSize(BATCH));
    rewrite(test, 0, (bytes) => void (new BatchView(bytes, 2 * BATCH).baseOffset = offset));
    assertDamage(damageOf(test), 0, [200, 300], [2, 2]);
  }
});

Deno.test("damage: batches of a format that is not read are kept", () => {
  const test = segmented(5);
  rewrite(test, 3, (bytes) => void (bytes[BATCH + 16] = 1));
  assertEquals(damageOf(test).kind, "format");
});

Deno.test("damage: a segment with damage inside keeps later segments from being dropped", () => {
  const test = segmented(12);
  rewrite(test, 3, flip(BATCH + 70));
  rewrite(test, 6, flip(BATCH + 70));
  assertDamage(damageOf(test), 3, [100, 200], [4, 4]);
  assertDamage(damageOf(test, { recoveryPoint: 6 }), 6, [100, 200], [7, 7]);
});

Deno.test("damage: before the recovery point nothing can be torn", () => {
  const torn = (bytes: Uint8Array) => bytes.slice(0, BATCH + 50);
  const zeros = (bytes: Uint8Array) => void bytes.fill(0, BATCH);
  const garbage = (bytes: Uint8Array) => Uint8Array.of(...bytes.fill(5, BATCH), 5);
  for (const change of [torn, zeros, garbage]) {
    const test = segmented(5);
    rewrite(test, 3, change);
    const kept = test.files.copy();
    const damage = damageOf(test, { recoveryPoint: 5 });
    assertEquals([damage.position, damage.firstOffset, damage.lastOffset], [100, 4, null]);
    assertMatch(damage.because, /before offset 5 was safe on the device/);
    const again = new TestLog({ ...test.config }, { clean: false, recoveryPoint: 4 }, kept);
    assertEquals(offsets(again), upTo(4));
  }
});

Deno.test("damage: the last batch of a segment is damaged, not torn, when all of it is there", () => {
  const longer = (bytes: Uint8Array) => lengthOf(bytes, 2 * BATCH, 900);
  for (const change of [flip(2 * BATCH + 70), longer]) {
    const test = segmented(9);
    rewrite(test, 3, change);
    const damage = damageOf(test);
    assertDamage(damage, 3, [200, 300], [5, 5]);
    assertMatch(damage.because, /whole batches follow it in .*6\.log/);
  }
});

Deno.test("damage: one whole batch anywhere in a later segment counts", () => {
  const test = segmented(9);
  rewrite(test, 3, flip(2 * BATCH + 70));
  rewrite(test, 6, (bytes) => void bytes.fill(9, 0, 150));
  assertDamage(damageOf(test), 3, [200, 300], [5, 5]);
});
