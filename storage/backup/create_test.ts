import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
} from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { keyedBatch } from "../testing/cleaning.ts";
import { failLinks, SNAPSHOT_DIRECTORY, takeSnapshot } from "../testing/snapshots.ts";
import { TEST_DIRECTORY, TEST_TOPIC_ID } from "../testing/test_log.ts";
import { writePartitionMetadata } from "../text_formats.ts";
import { SnapshotError } from "./create.ts";
import { CorruptPartitionError } from "./trim_partition.ts";
import { readManifest } from "./manifest.ts";
import { linkedAndCopied, LiveLog, logName } from "../testing/live_log.ts";

linkedAndCopied("contains all records below the end offset, and no later ones", async (prepare) => {
  const live = new LiveLog();
  live.compacted.segment("a=1 b=1", "a=2").segment("c=1", "d=1");
  live.source.afterEnd = () => live.compacted.append(keyedBatch(["e=1"], live.compacted.now));
  prepare(live);
  const { partition, texts } = await live.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 a=2", "3 c=1", "4 d=1"]);
  const { startOffset, endOffset, records } = partition;
  assertEquals([startOffset, endOffset, records], [0, 5, 5]);
  assertEquals(live.source.rounds, 1);
});

Deno.test("snapshot: closed segments are hard-linked, and the last one is copied", async () => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1").segment("c=1");
  const { names, linkedBytes, copiedBytes } = await live.take();
  assertEquals(names, [0, 1, 2].map(logName));
  assertEquals(names.map((name) => live.isShared(name)), [true, true, false]);
  assertEquals(linkedBytes, 2 * copiedBytes);
});

linkedAndCopied("topic and partition metadata is preserved", async (prepare) => {
  const live = new LiveLog();
  live.compacted.segment("a=1");
  live.source.configs = { "cleanup.policy": "compact" };
  live.source.leaderEpoch = 4;
  prepare(live);
  const { topic, partition } = await live.take();
  assertEquals([topic.name, topic.id], ["topic", TEST_TOPIC_ID]);
  assertEquals(topic.configs, { "cleanup.policy": "compact" });
  assertEquals(partition.leaderEpoch, 4);
  assertEquals(readManifest(live.files, SNAPSHOT_DIRECTORY).nextProducerId, 7);
});

linkedAndCopied("includes segments rolled before the end offsets are fetched", async (prepare) => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1");
  live.source.beforeEnd = () => live.compacted.segment("c=1").segment("d=1");
  prepare(live);
  const { texts } = await live.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1", "3 d=1"]);
  assertEquals(live.source.rounds, 1);
});

linkedAndCopied(
  "a segment that is closed after the end offset is still trimmed",
  async (prepare) => {
    const live = new LiveLog();
    live.compacted.segment("a=1").segment("b=1", "c=1");
    live.source.afterEnd = () => {
      live.compacted.append(keyedBatch(["d=1"], live.compacted.now));
      live.compacted.segment("e=1").segment("f=1");
    };
    prepare(live);
    const { texts, partition } = await live.take();
    assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1"]);
    assertEquals(partition.endOffset, 3);
  },
);

linkedAndCopied("keeps segments that are deleted after they are pinned", async (prepare) => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1").segment("c=1");
  live.source.afterEnd = () => live.log.raiseLogStart(2);
  prepare(live);
  const { texts } = await live.take();
  assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1"]);
});

linkedAndCopied("omits segments below the log start offset", async (prepare) => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1", "c=1").segment("d=1");
  live.source.beforeStart = () => live.log.raiseLogStart(2);
  prepare(live);
  const { texts, names, partition } = await live.take();
  assertEquals(texts, ["2 c=1", "3 d=1"]);
  assertEquals(names, [1, 3].map(logName));
  assertEquals([partition.startOffset, partition.endOffset], [2, 4]);
});

for (const operation of ["link", "open"] as const) {
  Deno.test(`snapshot: tolerates a segment that is deleted between listing and ${operation}`, async () => {
    const live = new LiveLog();
    live.compacted.segment("a=1").segment("b=1").segment("c=1");
    let done = false;
    live.files.failure = (actual, path) => {
      if (actual === "link" && operation === "open") return new FileSystemError("EXDEV", path);
      const isFirst = actual === operation && path === `${TEST_DIRECTORY}/${logName(0)}`;
      if (isFirst && !done) {
        done = true;
        live.log.raiseLogStart(1);
      }
      return null;
    };
    const { texts } = await live.take();
    assert(done);
    assertEquals(texts, ["1 b=1", "2 c=1"]);
  });
}

linkedAndCopied(
  "keeps records that compaction supersedes with records beyond the end offset",
  async (prepare) => {
    const live = new LiveLog();
    live.compacted.segment("a=1").segment("b=1").segment("c=1");
    live.source.afterEnd = () => {
      live.compacted.segment("a=2").segment("b=2 c=2").segment("d=1");
      live.compacted.clean();
      assertEquals(live.compacted.texts, ["3 a=2", "4 b=2", "5 c=2", "6 d=1"]);
    };
    prepare(live);
    const { texts } = await live.take();
    assertEquals(texts, ["0 a=1", "1 b=1", "2 c=1"]);
  },
);

linkedAndCopied(
  "never combines an old version of a segment with a newer version of a later one",
  async (prepare) => {
    const live = new LiveLog();
    live.compacted.segment("a=1").segment("a!", "b=1").segment("c=1");
    prepare(live);
    const previousFailure = live.files.failure;
    let done = false;
    live.files.failure = (operation, path) => {
      // The first segment is already pinned when compaction removes the record and its tombstone.
      if (operation === "link" && path.endsWith(logName(1)) && !done) {
        done = true;
        live.rewrite(0);
        live.rewrite(1, 2);
      }
      return previousFailure(operation, path);
    };
    const { texts } = await live.take();
    assertEquals(texts, ["2 b=1", "3 c=1"]);
  },
);

const INCOMPLETE: [what: string, rewrite: (live: LiveLog) => void][] = [
  ["within a segment", (live) => live.rewrite(2, 2, 4)],
  ["between segments", (live) => live.rewrite(2, 2, 3)],
  ["at the end", (live) => live.rewrite(5)],
];

for (const [where, rewrite] of INCOMPLETE) {
  linkedAndCopied(
    `retries if concurrently rolled segments have a gap ${where}`,
    async (prepare) => {
      const live = new LiveLog();
      live.compacted.segment("a=1").segment("b=1");
      live.source.beforeEnd = () => {
        if (live.source.rounds > 1) return;
        live.compacted.segment("c=1", "d=1", "e=1").segment("f=1");
        rewrite(live);
      };
      live.source.afterEnd = () => {
        if (live.source.rounds === 1) live.compacted.segment("g=1");
      };
      prepare(live);
      const { partition } = await live.take();
      assertEquals(live.source.rounds, 2);
      assertEquals([partition.endOffset, partition.records], [7, 6]);
    },
  );
}

Deno.test("snapshot, copied: a copy is not resumed after its source file is replaced", async () => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1");
  live.source.beforeEnd = () => {
    if (live.source.rounds > 1) return;
    live.compacted.append(keyedBatch(["c=1"], live.compacted.now));
    const { failure } = live.files;
    live.files.failure = (operation, path) => {
      if (operation === "open" && path === `${TEST_DIRECTORY}/${logName(1)}`) {
        live.files.failure = failure;
        live.compacted.append(keyedBatch(["d=1"], live.compacted.now));
        live.rewrite(1, 2, 3);
      }
      return failure(operation, path);
    };
  };
  failLinks(live.files);
  const { texts } = await live.take();
  assertEquals(live.source.rounds, 2);
  assertEquals(texts, ["0 a=1", "2 c=1", "3 d=1"]);
});

linkedAndCopied(
  "retries if segments are rolled and compacted before the end offsets are fetched",
  async (prepare) => {
    const live = new LiveLog();
    live.compacted.segment("a=1").segment("x=1");
    live.source.beforeEnd = () => {
      if (live.source.rounds > 1) return;
      live.compacted.segment("x!").segment("y=1");
      // Compaction removes the record, and then the expired tombstone. Only an old file still has
      // x=1.
      live.compacted.clean();
      live.compacted.test.clock.advance(10 * 24 * 60 * 60 * 1000);
      live.compacted.cleanedOffset = 0;
      live.compacted.clean();
      assertEquals(live.compacted.texts, ["0 a=1", "3 y=1"]);
    };
    prepare(live);
    const { texts } = await live.take();
    assertEquals(texts, ["0 a=1", "3 y=1"]);
    assertEquals(live.source.rounds, 2);
  },
);

Deno.test("snapshot: waits while compacted segments are being swapped in", async () => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1");
  const swap = `${TEST_DIRECTORY}/${logName(0)}.swap`;
  live.files.rename(`${TEST_DIRECTORY}/${logName(0)}`, swap);
  let backoffs = 0;
  const { texts } = await live.take(() => {
    if (++backoffs === 3) live.files.rename(swap, swap.slice(0, -".swap".length));
  });
  assertEquals(texts, ["0 a=1", "1 b=1"]);
  assertEquals(backoffs, 3);
});

linkedAndCopied(
  "contains the new topic if the topic is re-created concurrently",
  async (prepare) => {
    const live = new LiveLog();
    live.compacted.segment("a=1").segment("b=1");
    live.source.beforeStart = () => {
      if (live.source.topicId !== TEST_TOPIC_ID) return;
      live.source.topicId = "AAAAAAAAAAAAAAAAAAAAAA";
      writePartitionMetadata(live.files, TEST_DIRECTORY, live.source.topicId);
    };
    prepare(live);
    const { topic, texts } = await live.take();
    assertEquals(topic.id, live.source.topicId);
    assertEquals(texts, ["0 a=1", "1 b=1"]);
    assertEquals(live.source.rounds, 2);
  },
);

Deno.test("snapshot: fails with the partition name and cleans up if a partition keeps changing", async () => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1");
  const path = `${TEST_DIRECTORY}/${logName(0)}`;
  live.files.failure = (operation, target) => {
    const isListing = operation === "read" && target === TEST_DIRECTORY;
    if (isListing) live.files.put(path, live.files.readFile(path));
    return null;
  };
  const error = await assertRejects(() => takeSnapshot(live.files, live.source), SnapshotError);
  assertStringIncludes(error.message, "topic-0");
  assertEquals(live.files.list(SNAPSHOT_DIRECTORY), []);
});

Deno.test("snapshot: fails with the partition name if its files are not on this machine", async () => {
  const live = new LiveLog();
  live.source.topicId = "AAAAAAAAAAAAAAAAAAAAAA";
  const error = await assertRejects(() => takeSnapshot(live.files, live.source), SnapshotError);
  assertStringIncludes(error.message, "the files of topic-0 are missing");
});

linkedAndCopied(
  "fails with the partition name and cleans up if a log is corrupt",
  async (prepare) => {
    for (const position of [8, 40]) { // The batch length, and a field that the CRC covers.
      const live = new LiveLog();
      live.compacted.segment("a=1").segment("b=1");
      const file = live.files.openExisting(`${TEST_DIRECTORY}/${logName(1)}`);
      file.writeAt(new Uint8Array([0, 0, 0, 0]), position);
      file.close();
      prepare(live);
      const take = () => takeSnapshot(live.files, live.source);
      const error = await assertRejects(take, CorruptPartitionError);
      assertStringIncludes(error.message, "topic-0");
      assertEquals(live.files.list(SNAPSHOT_DIRECTORY), []);
    }
  },
);

linkedAndCopied("cleans up if the disk is full", async (prepare) => {
  const live = new LiveLog();
  live.compacted.segment("a=1").segment("b=1");
  prepare(live);
  const previousFailure = live.files.failure;
  live.files.failure = (operation, path) =>
    operation === "write" && path.startsWith(SNAPSHOT_DIRECTORY)
      ? new FileSystemError("ENOSPC", path)
      : previousFailure(operation, path);
  const error = await assertRejects(() => takeSnapshot(live.files, live.source));
  assertEquals((error as FileSystemError).code, "ENOSPC");
  assertEquals(live.files.list(SNAPSHOT_DIRECTORY), []);
  assertEquals(live.compacted.texts, ["0 a=1", "1 b=1"]);
});

Deno.test("snapshot: rejects a destination directory that is not empty", async () => {
  const live = new LiveLog();
  live.files.putText(`${SNAPSHOT_DIRECTORY}/other`, "");
  const take = () => takeSnapshot(live.files, live.source);
  assertStringIncludes((await assertRejects(take, SnapshotError)).message, "is not empty");
  assertEquals(live.files.list(SNAPSHOT_DIRECTORY).length, 1);
});

linkedAndCopied(
  "a partition that is empty or whose records were all deleted has no files",
  async (prepare) => {
    const live = new LiveLog();
    prepare(live);
    const { partition } = await live.take();
    assertEquals([partition.startOffset, partition.endOffset, partition.files], [0, 0, []]);
    const deleted = new LiveLog();
    deleted.compacted.segment("a=1").segment("b=1");
    deleted.log.raiseLogStart(2);
    prepare(deleted);
    const snapshot = await deleted.take();
    const { startOffset, endOffset, files } = snapshot.partition;
    assertEquals([startOffset, endOffset, files], [2, 2, []]);
  },
);
