import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
} from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { keyedBatch } from "../testing/cleaning.ts";
import { refuseLinks, SNAPSHOT_FOLDER, takeSnapshot } from "../testing/snapshots.ts";
import { TEST_DIRECTORY, TEST_TOPIC_ID } from "../testing/test_log.ts";
import { writePartitionMetadata } from "../text_formats.ts";
import { SnapshotError } from "./create.ts";
import { DamagedPartitionError } from "./trim_partition.ts";
import { readManifest } from "./manifest.ts";
import { linkedAndCopied, Living, logName } from "../testing/living_log.ts";

linkedAndCopied("it has all records below the cut, and none beyond it", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1 b=1", "a=2").segment("c=1", "d=1");
  living.source.afterEnd = () => living.compacted.append(keyedBatch(["e=1"], living.compacted.now));
  prepare(living);
  const { partition, texts } = await living.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 a=2", "3 c=1", "4 d=1"]);
  const { startOffset, endOffset, records } = partition;
  assertEquals([startOffset, endOffset, records], [0, 5, 5]);
  assertEquals(living.source.rounds, 1);
});

Deno.test("snapshot: closed segments are shared with the log, the last one is not", async () => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1").segment("c=1");
  const { names, linkedBytes, copiedBytes } = await living.take();
  assertEquals(names, [0, 1, 2].map(logName));
  assertEquals(names.map((name) => living.isShared(name)), [true, true, false]);
  assertEquals(linkedBytes, 2 * copiedBytes);
});

linkedAndCopied("what is told of topic and partition is kept", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1");
  living.source.configs = { "cleanup.policy": "compact" };
  living.source.leaderEpoch = 4;
  prepare(living);
  const { topic, partition } = await living.take();
  assertEquals([topic.name, topic.id], ["topic", TEST_TOPIC_ID]);
  assertEquals(topic.configs, { "cleanup.policy": "compact" });
  assertEquals(partition.leaderEpoch, 4);
  assertEquals(readManifest(living.files, SNAPSHOT_FOLDER).nextProducerId, 7);
});

linkedAndCopied("segments rolled before the ends are known are taken as well", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1");
  living.source.beforeEnd = () => living.compacted.segment("c=1").segment("d=1");
  prepare(living);
  const { texts } = await living.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1", "3 d=1"]);
  assertEquals(living.source.rounds, 1);
});

linkedAndCopied("a cut within a segment that is closed meanwhile is one", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1", "c=1");
  living.source.afterEnd = () => {
    living.compacted.append(keyedBatch(["d=1"], living.compacted.now));
    living.compacted.segment("e=1").segment("f=1");
  };
  prepare(living);
  const { texts, partition } = await living.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1"]);
  assertEquals(partition.endOffset, 3);
});

linkedAndCopied("segments that are deleted once they are held stay in it", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1").segment("c=1");
  living.source.afterEnd = () => living.log.raiseLogStart(2);
  prepare(living);
  const { texts } = await living.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1"]);
});

linkedAndCopied("segments before the log's start are left out", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1", "c=1").segment("d=1");
  living.source.beforeStart = () => living.log.raiseLogStart(2);
  prepare(living);
  const { texts, names, partition } = await living.take();
  assertEquals(texts, ["2 c=1", "3 d=1"]);
  assertEquals(names, [1, 3].map(logName));
  assertEquals([partition.startOffset, partition.endOffset], [2, 4]);
});

for (const operation of ["link", "open"] as const) {
  Deno.test(`snapshot: a segment deleted between look and ${operation} is no matter`, async () => {
    const living = new Living();
    living.compacted.segment("a=1").segment("b=1").segment("c=1");
    let done = false;
    living.files.failure = (asked, path) => {
      if (asked === "link" && operation === "open") return new FileSystemError("EXDEV", path);
      const isFirst = asked === operation && path === `${TEST_DIRECTORY}/${logName(0)}`;
      if (isFirst && !done) {
        done = true;
        living.log.raiseLogStart(1);
      }
      return null;
    };
    const { texts } = await living.take();
    assert(done);
    assertEquals(texts, ["1 b=1", "2 c=1"]);
  });
}

linkedAndCopied(
  "compaction takes no record for the sake of one beyond the cut",
  async (prepare) => {
    const living = new Living();
    living.compacted.segment("a=1").segment("b=1").segment("c=1");
    living.source.afterEnd = () => {
      living.compacted.segment("a=2").segment("b=2 c=2").segment("d=1");
      living.compacted.clean();
      assertEquals(living.compacted.texts, ["3 a=2", "4 b=2", "5 c=2", "6 d=1"]);
    };
    prepare(living);
    const { texts } = await living.take();
    assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1"]);
  },
);

linkedAndCopied("an old segment never goes with a newer one behind it", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("a!", "b=1").segment("c=1");
  prepare(living);
  const refusal = living.files.failure;
  let done = false;
  living.files.failure = (operation, path) => {
    // The first segment is held already when compaction is done with tombstone and record.
    if (operation === "link" && path.endsWith(logName(1)) && !done) {
      done = true;
      living.rewrite(0);
      living.rewrite(1, 2);
    }
    return refusal(operation, path);
  };
  const { texts } = await living.take();
  assertEquals(texts, ["2 b=1", "3 c=1"]);
});

const INCOMPLETE: [what: string, rewrite: (living: Living) => void][] = [
  ["something is missing within", (living) => living.rewrite(2, 2, 4)],
  ["something is missing between", (living) => living.rewrite(2, 2, 3)],
  ["something is missing at the end", (living) => living.rewrite(5)],
];

for (const [what, rewrite] of INCOMPLETE) {
  linkedAndCopied(`segments rolled meanwhile do not count where ${what}`, async (prepare) => {
    const living = new Living();
    living.compacted.segment("a=1").segment("b=1");
    living.source.beforeEnd = () => {
      if (living.source.rounds > 1) return;
      living.compacted.segment("c=1", "d=1", "e=1").segment("f=1");
      rewrite(living);
    };
    living.source.afterEnd = () => {
      if (living.source.rounds === 1) living.compacted.segment("g=1");
    };
    prepare(living);
    const { partition } = await living.take();
    assertEquals(living.source.rounds, 2);
    assertEquals([partition.endOffset, partition.records], [7, 6]);
  });
}

Deno.test("snapshot, copied: a file is not gone on with after another has its place", async () => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1");
  living.source.beforeEnd = () => {
    if (living.source.rounds > 1) return;
    living.compacted.append(keyedBatch(["c=1"], living.compacted.now));
    const { failure } = living.files;
    living.files.failure = (operation, path) => {
      if (operation === "open" && path === `${TEST_DIRECTORY}/${logName(1)}`) {
        living.files.failure = failure;
        living.compacted.append(keyedBatch(["d=1"], living.compacted.now));
        living.rewrite(1, 2, 3);
      }
      return failure(operation, path);
    };
  };
  refuseLinks(living.files);
  const { texts } = await living.take();
  assertEquals(living.source.rounds, 2);
  assertEquals(texts, ["0 a=1", "2 c=1", "3 d=1"]);
});

linkedAndCopied(
  "what was rolled and compacted before the ends are known is asked for again",
  async (prepare) => {
    const living = new Living();
    living.compacted.segment("a=1").segment("x=1");
    living.source.beforeEnd = () => {
      if (living.source.rounds > 1) return;
      living.compacted.segment("x!").segment("y=1");
      // The record goes, then, as its time has come, the tombstone: only an old file has x=1.
      living.compacted.clean();
      living.compacted.test.clock.advance(10 * 24 * 60 * 60 * 1000);
      living.compacted.cleanedOffset = 0;
      living.compacted.clean();
      assertEquals(living.compacted.texts, ["0 a=1", "3 y=1"]);
    };
    prepare(living);
    const { texts } = await living.take();
    assertEquals(texts, ["0 a=1", "3 y=1"]);
    assertEquals(living.source.rounds, 2);
  },
);

Deno.test("snapshot: as long as compacted segments go into place, it waits", async () => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1");
  const swap = `${TEST_DIRECTORY}/${logName(0)}.swap`;
  living.files.rename(`${TEST_DIRECTORY}/${logName(0)}`, swap);
  let pauses = 0;
  const { texts } = await living.take(() => {
    if (++pauses === 3) living.files.rename(swap, swap.slice(0, -".swap".length));
  });
  assertEquals(texts, ["0 a=1", "1 b=1"]);
  assertEquals(pauses, 3);
});

linkedAndCopied("a topic that is made anew meanwhile is taken as it is then", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1");
  living.source.beforeStart = () => {
    if (living.source.topicId !== TEST_TOPIC_ID) return;
    living.source.topicId = "AAAAAAAAAAAAAAAAAAAAAA";
    writePartitionMetadata(living.files, TEST_DIRECTORY, living.source.topicId);
  };
  prepare(living);
  const { topic, texts } = await living.take();
  assertEquals(topic.id, living.source.topicId);
  assertEquals(texts, ["0 a=1", "1 b=1"]);
  assertEquals(living.source.rounds, 2);
});

Deno.test("snapshot: a partition that never comes to rest is named, and nothing is left", async () => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1");
  const path = `${TEST_DIRECTORY}/${logName(0)}`;
  living.files.failure = (operation, asked) => {
    const isLook = operation === "read" && asked === TEST_DIRECTORY;
    if (isLook) living.files.put(path, living.files.readFile(path));
    return null;
  };
  const error = await assertRejects(() => takeSnapshot(living.files, living.source), SnapshotError);
  assertStringIncludes(error.message, "topic-0");
  assertEquals(living.files.list(SNAPSHOT_FOLDER), []);
});

Deno.test("snapshot: a partition of another machine's broker is named", async () => {
  const living = new Living();
  living.source.topicId = "AAAAAAAAAAAAAAAAAAAAAA";
  const error = await assertRejects(() => takeSnapshot(living.files, living.source), SnapshotError);
  assertStringIncludes(error.message, "the files of topic-0 are gone");
});

linkedAndCopied("a damaged log is named, and nothing is left", async (prepare) => {
  for (const position of [8, 40]) { // The length of the batch, and what its checksum covers.
    const living = new Living();
    living.compacted.segment("a=1").segment("b=1");
    const file = living.files.openExisting(`${TEST_DIRECTORY}/${logName(1)}`);
    file.writeAt(new Uint8Array([0, 0, 0, 0]), position);
    file.close();
    prepare(living);
    const take = () => takeSnapshot(living.files, living.source);
    const error = await assertRejects(take, DamagedPartitionError);
    assertStringIncludes(error.message, "topic-0");
    assertEquals(living.files.list(SNAPSHOT_FOLDER), []);
  }
});

linkedAndCopied("a full disk leaves nothing behind", async (prepare) => {
  const living = new Living();
  living.compacted.segment("a=1").segment("b=1");
  prepare(living);
  const refusal = living.files.failure;
  living.files.failure = (operation, path) =>
    operation === "write" && path.startsWith(SNAPSHOT_FOLDER)
      ? new FileSystemError("ENOSPC", path)
      : refusal(operation, path);
  const error = await assertRejects(() => takeSnapshot(living.files, living.source));
  assertEquals((error as FileSystemError).code, "ENOSPC");
  assertEquals(living.files.list(SNAPSHOT_FOLDER), []);
  assertEquals(living.compacted.texts, ["0 a=1", "1 b=1"]);
});

Deno.test("snapshot: its folder must be empty, and no part of a data folder", async () => {
  const living = new Living();
  living.files.putText(`${SNAPSHOT_FOLDER}/other`, "");
  const take = () => takeSnapshot(living.files, living.source);
  assertStringIncludes((await assertRejects(take, SnapshotError)).message, "is not empty");
  assertEquals(living.files.list(SNAPSHOT_FOLDER).length, 1);
});

linkedAndCopied(
  "an empty partition, and one whose records are all deleted, have no files",
  async (prepare) => {
    const living = new Living();
    prepare(living);
    const { partition } = await living.take();
    assertEquals([partition.startOffset, partition.endOffset, partition.files], [0, 0, []]);
    const deleted = new Living();
    deleted.compacted.segment("a=1").segment("b=1");
    deleted.log.raiseLogStart(2);
    prepare(deleted);
    const taken = await deleted.take();
    const { startOffset, endOffset, files } = taken.partition;
    assertEquals([startOffset, endOffset, files], [2, 2, []]);
  },
);
