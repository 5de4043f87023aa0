import { assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { encodeMetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { leaderChangeBatch } from "../../raft/log/control_batch.ts";
import { snapshotBytes } from "../../raft/log/snapshot.ts";
import { readStoredImage } from "./stored_image.ts";
import { idOf } from "../testing/test_cluster.ts";

const FOLDER = "/data/__cluster_metadata-0";

const topic = (number: number) =>
  metadataRecord("TopicRecord", 0, { name: `t${number}`, topicId: idOf(number) });

type Records = Parameters<typeof encodeMetadataRecord>[0][];

function batch(baseOffset: number, ...records: Records): Uint8Array {
  const values = records.map((record) => ({ value: encodeMetadataRecord(record), timestamp: 0 }));
  return buildBatch(values, { baseOffset, leaderEpoch: 1 });
}

function log(files: MemoryFiles, baseOffset: number, ...batches: Uint8Array[]): void {
  const name = `${String(baseOffset).padStart(20, "0")}.log`;
  files.put(`${FOLDER}/${name}`, new Uint8Array(batches.flatMap((bytes) => [...bytes])));
}

const namesIn = (files: MemoryFiles) => [...readStoredImage(files, FOLDER).topicsByName.keys()];

Deno.test("stored image: all segments of the log are replayed, control records left out", () => {
  const files = new MemoryFiles();
  const place = { baseOffset: 0, leaderEpoch: 1, timestamp: 0 };
  log(files, 0, leaderChangeBatch(1, [], 0, place), batch(1, topic(1), topic(2)));
  log(files, 3, batch(3, metadataRecord("RemoveTopicRecord", 0, { topicId: idOf(1) }), topic(3)));
  assertEquals(namesIn(files), ["t2", "t3"]);
});

Deno.test("stored image: what the newest snapshot holds is not replayed again", () => {
  const files = new MemoryFiles();
  log(files, 0, batch(0, topic(1)), batch(1, topic(2)), batch(2, topic(3)));
  const removed = snapshotBytes([topic(2)].map(encodeMetadataRecord), 0);
  files.put(`${FOLDER}/00000000000000000002-0000000001.checkpoint`, removed);
  assertEquals(namesIn(files), ["t2", "t3"]);
});

Deno.test("stored image: a transaction counts once it has ended", () => {
  const files = new MemoryFiles();
  const begin = metadataRecord("BeginTransactionRecord", 0, { name: "two" });
  const end = metadataRecord("EndTransactionRecord", 0, {});
  log(files, 0, batch(0, begin, topic(1)));
  assertEquals(namesIn(files), []);
  log(files, 2, batch(2, topic(2), end));
  assertEquals(namesIn(files), ["t1", "t2"]);
});
