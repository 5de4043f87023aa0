import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import {
  compact,
  type Entry,
  histories,
  isCommitted,
  LOG_END,
  modelLog,
} from "../testing/model_log.ts";
import { historyProblem } from "./history.ts";
import { CopyBackError, type PartitionSide, rewalkTail, walkTail } from "./tail.ts";
import { offsetsOf, translateCommit } from "./translate_commit.ts";

const offsets = fc.nat(LOG_END);

function sideOf(entries: readonly Entry[], start = 0): PartitionSide {
  return {
    start,
    stable: LOG_END,
    end: LOG_END,
    log: modelLog(entries, 3),
    topicId: "",
    configs: {},
  };
}

Deno.test("a consumer at any translated offset receives the same records in the source as here", async () => {
  const all = Array.from({ length: LOG_END + 3 }, (_, offset) => offset);
  await fc.assert(
    fc.asyncProperty(
      histories,
      offsets,
      offsets,
      offsets,
      async (history, promotionOffset, start, cleanedTo) => {
        const entries = compact(history, cleanedTo, 0);
        const copied: number[] = [];
        const tail = { promotionOffset, local: sideOf(entries, start) };
        const { translated } = await walkTail(tail, all, ({ records, sourceOffset }) => {
          records.forEach(({ offset }, i) => copied[sourceOffset - promotionOffset + i] = offset);
          return Promise.resolve();
        });
        for (const at of all.slice(0, promotionOffset)) assertEquals(translated.get(at), at);
        for (const at of all.slice(promotionOffset)) {
          const unread = entries.filter((each) =>
            isCommitted(each) && each.offset >= Math.max(at, start)
          );
          const consumed = translated.get(at)! - promotionOffset;
          assertEquals(copied.slice(consumed), unread.map(({ offset }) => offset));
          assertEquals(consumed + unread.length, copied.length);
        }
      },
    ),
  );
});

Deno.test("translateCommit() also shifts the positions in the metadata of a streams commit", async () => {
  const entries = [0, 2, 4, 6].map((offset): Entry => ({
    offset,
    key: "k",
    value: "v",
    outcome: "committed",
  }));
  const metadataOf = (...ahead: number[]) =>
    JSON.stringify({ streamTime: 1, order: { time: 1, ahead } });
  const commit = { offset: 2, metadata: metadataOf(0, 3) };
  const tail = { promotionOffset: 0, local: sideOf(entries) };
  const { translated } = await walkTail(tail, offsetsOf(commit), async () => {});
  assertEquals(translateCommit(commit, translated), {
    sourceOffset: 1,
    metadata: metadataOf(0, 2),
  });
});

Deno.test("compaction prevents a rollback exactly if a deleted key would reappear in the source", async () => {
  const liveKeys = (entries: Entry[]): number => {
    const latest = new Map(entries.filter(isCommitted).map(({ key, value }) => [key, value]));
    return [...latest.values()].filter((value) => value !== null).length;
  };
  await fc.assert(
    fc.asyncProperty(
      histories,
      fc.nat(20),
      offsets,
      async (history, promotionOffset, cleanedTo) => {
        const local = compact(history, cleanedTo, cleanedTo);
        const source = history.filter(({ offset }) => offset < promotionOffset);
        const tail = {
          topic: "t",
          partition: 0,
          promotionOffset,
          local: sideOf(local),
          source: sideOf(source),
        };
        const problem = await historyProblem(tail, await walkTail(tail, [], async () => {}), false);
        const after = [...source, ...local.filter(({ offset }) => offset >= promotionOffset)];
        assertEquals(problem === null, liveKeys(after) === liveKeys(history));
      },
    ),
  );
});

Deno.test("a copy fails if a new leader has as many records, but they shift a planned offset", async () => {
  const replica = (...survivors: number[]) => ({
    promotionOffset: 0,
    local: sideOf(survivors.map((offset) => ({ offset, key: "k", value: "v", outcome: "plain" }))),
  });
  const visit = () => Promise.resolve();
  const plan = await walkTail(replica(0, 6), [2], visit);
  await rewalkTail({ ...plan, ...replica(0, 6) }, visit);
  await assertRejects(() => rewalkTail({ ...plan, ...replica(4, 6) }, visit), CopyBackError);
});
