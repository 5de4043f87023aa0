import { concatenate } from "../../../lib/bytes.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { type Entry, LOG_END, modelLog } from "../testing/model_log.ts";
import { rollbackProducerId } from "./source_tail.ts";
import { findStrays, firstUnreadStray } from "./strays.ts";
import { surveyTail } from "./survey_tail.ts";
import { afterStrays, CopyBackError, type Tail } from "./tail.ts";

const STRAY = -1;
const RECORDS = [...Array(10).keys()];

/** Each source offset has a stray record, or the index of a copied one. */
const sourceLogs = fc.array(fc.boolean(), { maxLength: RECORDS.length }).map((kinds) => {
  let next = 0;
  return kinds.map((isStray) => isStray ? STRAY : next++);
});

function tailOf(stored: readonly number[], start = 0): Tail {
  const common = { topicId: "id", configs: {} };
  const entries = RECORDS.map((offset): Entry => ({
    offset,
    key: "k",
    value: "v",
    outcome: "plain",
  }));
  const bytes = concatenate(
    stored.map((index, baseOffset) =>
      buildBatch([{ asciiKey: "k", asciiValue: "v", timestamp: Math.max(0, index) }], {
        baseOffset,
        producerId: index === STRAY ? -1 : rollbackProducerId("id"),
        baseSequence: index,
      })
    ),
  );
  const end = stored.length;
  const fetched = {
    bytes,
    aborted: [],
    logStartOffset: start,
    lastStableOffset: end,
    highWatermark: end,
  };
  return {
    topic: "t",
    partition: 0,
    promotionOffset: 0,
    local: { ...common, start: 0, stable: LOG_END, end: LOG_END, log: modelLog(entries, 3) },
    source: { ...common, start, stable: end, end, log: () => Promise.resolve(fetched) },
  };
}

Deno.test("among any stray records, a rerun copies each record once, and a group resumes at its first unread one", async () => {
  await fc.assert(
    fc.asyncProperty(sourceLogs, fc.nat(9), fc.nat(10), async (stored, here, there) => {
      const tail = { ...tailOf(stored), strays: await findStrays(tailOf(stored), true) };
      const log = [...stored];
      await surveyTail(
        tail,
        [tail.local.log],
        [],
        ({ records }) => log.push(...records.map(({ offset }) => offset)),
      );
      assertEquals(
        log.filter((index) => index !== STRAY),
        RECORDS,
      );
      assertEquals(RECORDS.map((index) => log[afterStrays(tail, index)]), RECORDS);
      const wanted = afterStrays(tail, here);
      assertEquals(
        firstUnreadStray(tail, there, wanted) ?? wanted,
        log.findIndex((index, offset) => index === STRAY ? offset >= there : index >= here),
      );
    }),
  );
});

Deno.test("the shift of a copy is found after retention, unless none of its records remains", async () => {
  const stored = [STRAY, STRAY, 0, 1, STRAY];
  const last = async (start: number) => (await findStrays(tailOf(stored, start), true)).at(-1)!;
  assertEquals(await last(3), { from: 4, to: 5, shift: 3, mayHideCopies: false });
  assertEquals((await last(4)).mayHideCopies, true);
  await assertRejects(() => findStrays(tailOf(stored, 3), false), CopyBackError, "--append");
});

Deno.test("schemas are not appended after other schemas", async () => {
  const tail = { ...tailOf([STRAY]), topic: "_schemas" };
  await assertRejects(() => findStrays(tail, true), CopyBackError, "schemas may conflict");
});
