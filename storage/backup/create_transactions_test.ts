import { assertEquals } from "../../lib/testing/assert.ts";
import { keyedBatch, markerBatch } from "../testing/cleaning.ts";
import { SNAPSHOT_DIRECTORY } from "../testing/snapshots.ts";
import { TEST_DIRECTORY } from "../testing/test_log.ts";
import { transactionIndexBytes } from "../segment/transaction_index.ts";
import {
  INDEX_NAME,
  linkedAndCopied,
  LiveLog,
  logName,
  TRANSACTIONAL,
} from "../testing/live_log.ts";

linkedAndCopied(
  "includes the records behind an open transaction that started several segments earlier",
  async (prepare) => {
    const live = new LiveLog();
    const { compacted } = live;
    compacted.segment("a=1");
    compacted.append(keyedBatch(["b=1"], { ...TRANSACTIONAL, producerId: 1, ...compacted.now }));
    compacted.segment("c=1").segment("d=1");
    prepare(live);
    const { texts, names, partition } = await live.take();
    assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1", "3 d=1"]);
    assertEquals(names.at(-1), logName(3));
    assertEquals(partition.endOffset, 4);
  },
);

linkedAndCopied(
  "includes the index entry of a transaction aborted just before the end offset",
  async (prepare) => {
    const live = new LiveLog();
    const { compacted, log } = live;
    compacted.segment("a=1");
    compacted.append(keyedBatch(["b=1"], { ...TRANSACTIONAL, producerId: 1, ...compacted.now }));
    const aborted = { producerId: 1, firstOffset: 1, lastOffset: 2, lastStableOffset: 3 };
    live.source.beforeEnd = () => {
      compacted.append(markerBatch("abort", 1, log.logEndOffset));
      live.files.put(`${TEST_DIRECTORY}/${INDEX_NAME}`, transactionIndexBytes([aborted]));
    };
    prepare(live);
    const { names, partition } = await live.take();
    assertEquals(names, [logName(0), INDEX_NAME]);
    assertEquals(partition.endOffset, 3);
  },
);

linkedAndCopied("includes only transactions aborted below the end offset", async (prepare) => {
  const live = new LiveLog();
  const { compacted, log } = live;
  compacted.segment("a=1");
  const open = (producerId: number, text: string) =>
    compacted.append(keyedBatch([text], { ...TRANSACTIONAL, producerId, ...compacted.now }));
  open(1, "b=1");
  compacted.append(markerBatch("abort", 1, log.logEndOffset));
  open(2, "c=1");
  open(3, "d=1");
  compacted.append(markerBatch("abort", 3, log.logEndOffset));
  const first = { producerId: 1, firstOffset: 1, lastOffset: 2, lastStableOffset: 3 };
  const second = { producerId: 3, firstOffset: 4, lastOffset: 5, lastStableOffset: 3 };
  live.files.put(`${TEST_DIRECTORY}/${INDEX_NAME}`, transactionIndexBytes([first, second]));
  prepare(live);
  const { texts, partition, names } = await live.take();
  assertEquals(texts, ["0 a=1", "1 b=1"]);
  assertEquals([partition.endOffset, partition.records], [3, 2]);
  assertEquals(names, [logName(0), INDEX_NAME]);
  assertEquals(
    live.files.readFile(`${SNAPSHOT_DIRECTORY}/topic-0/${INDEX_NAME}`),
    transactionIndexBytes([first]),
  );
  assertEquals(
    live.files.readFile(`${TEST_DIRECTORY}/${INDEX_NAME}`),
    transactionIndexBytes([first, second]),
  );
});
