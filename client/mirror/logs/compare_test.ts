import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import {
  compact,
  type Entry,
  histories,
  isCommitted,
  LOG_END,
  modelLog,
} from "../testing/model_log.ts";
import { compareBatches, compareCommitted, type ComparedRange, compareKeys } from "./compare.ts";
import type { Log } from "./scan.ts";

const offsets = fc.nat(LOG_END);
const keyLimits = fc.integer({ min: 1, max: 8 });

function rangeOf(source: readonly Entry[], mirror: readonly Entry[], to = LOG_END): ComparedRange {
  return { source: modelLog(source, 3), mirror: modelLog(mirror, 4, 1_000_000), from: 0, to };
}

Deno.test("compareBatches() ignores leader epochs and finds any changed, missing or extra record", async () => {
  await fc.assert(
    fc.asyncProperty(histories, fc.nat(), async (entries, pick) => {
      const at = pick % entries.length;
      assertEquals(await compareBatches(rangeOf(entries, entries)), null);
      for (
        const other of [entries.toSpliced(at, 1), entries.with(at, { ...entries[at], value: "z" })]
      ) {
        assertEquals((await compareBatches(rangeOf(entries, other)))?.offset, entries[at].offset);
        assertEquals((await compareBatches(rangeOf(other, entries)))?.offset, entries[at].offset);
      }
    }),
    { numRuns: scaled(40) },
  );
});

Deno.test("compareKeys() accepts any two compactions of a log, also if the mirror lags", async () => {
  const points = fc.tuple(offsets, offsets, offsets, offsets, offsets);
  await fc.assert(
    fc.asyncProperty(histories, points, keyLimits, async (entries, [a, b, c, d, to], keysMax) => {
      const source = compact(entries, a, Math.min(b, to));
      const mirror = compact(entries.filter(({ offset }) => offset < to), c, d);
      assertEquals(await compareKeys(rangeOf(source, mirror, to), keysMax), null);
    }),
  );
});

Deno.test("compareKeys() finds a missed record or abort exactly if a latest value changes, with any key limit", async () => {
  const liveOffset = (entries: Entry[], key: string): number => {
    const last = entries.findLast((each) => isCommitted(each) && each.key === key);
    return last?.value == null ? -1 : last.offset;
  };
  await fc.assert(
    fc.asyncProperty(
      histories,
      fc.nat(),
      offsets,
      keyLimits,
      async (entries, pick, cleanedTo, keysMax) => {
        const at = pick % entries.length;
        const mirror = isCommitted(entries[at])
          ? entries.toSpliced(at, 1)
          : entries.with(at, { ...entries[at], outcome: "committed" });
        const [a, b] = [entries, mirror].map((log) => liveOffset(log, entries[at].key));
        const found = await compareKeys(
          rangeOf(compact(entries, cleanedTo, cleanedTo), mirror),
          keysMax,
        );
        assertEquals(found?.offset, a === b ? undefined : Math.max(a, b));
      },
    ),
  );
});

Deno.test("no comparison passes if both logs are equally corrupt or end early", async () => {
  const intact = modelLog([{ offset: 0, key: "k", value: "v", outcome: "plain" }], 1);
  const faults = [(bytes: Uint8Array) => bytes.with(-2, 0xff), () => new Uint8Array(0)];
  for (const fault of faults) {
    const log: Log = async (...args) => {
      const fetched = await intact(...args);
      return { ...fetched, bytes: fault(fetched.bytes) };
    };
    for (const compare of [compareBatches, compareCommitted, compareKeys]) {
      await assertRejects(() => compare({ source: log, mirror: log, from: 0, to: 1 }), KafkaError);
    }
  }
});
