import { assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { encodeMetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { leaderChangeBatch } from "../../raft/log/control_batch.ts";
import { snapshotBytes } from "../../raft/log/snapshot.ts";
import { readStoredImage } from "./stored_image.ts";
import { idOf } from "../testing/test_controller.ts";

const DIRECTORY = "/data/__cluster_metadata-0";

const topic = (number: number) =>
  metadataRecord("TopicRecord", 0, { name: `t${number}`, topicId: idOf(number) });

type Records = Parameters<typeof encodeMetadataRecord>[0][];

function batch(baseOffset: number, ...records: Records): Uint8Array {
  const values = records.map((record) => ({ value: encodeMetadataRecord(record), timestamp: 0 }));
  return buildBatch(values, { baseOffset, leaderEpoch: 1 });
}

function log(files: MemoryFiles, baseOffset: number, ...batches: Uint8Array[]): void {
  const name = `${String(baseOffset).padStart(20, "0")}.log`;
  files.put(`${DIRECTORY}/${name}`, new Uint8Array(batches.flatMap((bytes) => [...bytes])));
}

const namesIn = (files: MemoryFiles) => [...readStoredImage(files, DIRECTORY).topicsByName.keys()];

Deno.test("readStoredImage: replays all segments and skips control records", () => {
  const files = new MemoryFiles();
  const position = { baseOffset: 0, leaderEpoch: 1, timestamp: 0 };
  log(files, 0, leaderChangeBatch(1, [], position), batch(1, topic(1), topic(2)));
  log(files, 3, batch(3, metadataRecord("RemoveTopicRecord", 0, { topicId: idOf(1) }), topic(3)));
  assertEquals(namesIn(files), ["t2", "t3"]);
});

Deno.test("readStoredImage: skips records covered by the latest snapshot", () => {
  const files = new MemoryFiles();
  log(files, 0, batch(0, topic(1)), batch(1, topic(2)), batch(2, topic(3)));
  const removed = snapshotBytes([topic(2)].map(encodeMetadataRecord), 0);
  files.put(`${DIRECTORY}/00000000000000000002-0000000001.checkpoint`, removed);
  assertEquals(namesIn(files), ["t2", "t3"]);
});

Deno.test("readStoredImage: applies a transaction only if it has ended", () => {
  const files = new MemoryFiles();
  const begin = metadataRecord("BeginTransactionRecord", 0, { name: "two" });
  const end = metadataRecord("EndTransactionRecord", 0, {});
  log(files, 0, batch(0, begin, topic(1)));
  assertEquals(namesIn(files), []);
  log(files, 2, batch(2, topic(2), end));
  assertEquals(namesIn(files), ["t1", "t2"]);
});
