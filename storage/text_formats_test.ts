import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { MemoryFiles } from "../lib/testing/memory_files.ts";
import {
  MalformedFileError,
  readCleanShutdown,
  readLeaderEpochs,
  readOffsetCheckpoint,
  readPartitionMetadata,
  removeCleanShutdown,
  writeCleanShutdown,
  writeLeaderEpochs,
  writeOffsetCheckpoint,
  writePartitionMetadata,
} from "./text_formats.ts";

const PATH = "/data/checkpoint";

function filesWith(text: string): MemoryFiles {
  const files = new MemoryFiles();
  files.putText(PATH, text);
  return files;
}

const readOffsets = (text: string) =>
  [...readOffsetCheckpoint(filesWith(text), PATH)].map(([name, { offset }]) => [name, offset]);

Deno.test("offset checkpoint: has a version, a count and one line per partition", () => {
  const files = filesWith("");
  writeOffsetCheckpoint(files, PATH, [
    { partition: { topic: "demo", partition: 0 }, offset: 17 },
    { partition: { topic: "other-1", partition: 12 }, offset: 9007199254740991 },
  ]);
  assertEquals(files.readText(PATH), "0\n2\ndemo 0 17\nother-1 12 9007199254740991\n");
  assertEquals(readOffsets(files.readText(PATH)), [
    ["demo-0", 17],
    ["other-1-12", 9007199254740991],
  ]);
});

Deno.test("offset checkpoint: has a version and a count even without partitions", () => {
  const files = filesWith("");
  writeOffsetCheckpoint(files, PATH, []);
  assertEquals(files.readText(PATH), "0\n0\n");
  assertEquals(readOffsets("0\n0\n"), []);
});

Deno.test("offset checkpoint: a missing, empty or version-only file has no entries", () => {
  assertEquals(readOffsetCheckpoint(new MemoryFiles(), PATH).size, 0);
  for (const text of ["", "\n", "0", "0\n"]) assertEquals(readOffsets(text), []);
});

Deno.test("offset checkpoint: fields can be separated by any whitespace", () => {
  assertEquals(readOffsets("0\n1\ndemo\t0   5\n"), [["demo-0", 5]]);
});

Deno.test("offset checkpoint: malformed content throws an error that names the file", () => {
  for (
    const [text, message] of [
      ["1\n0\n", 'version "1"'],
      ["\n1\ndemo 0 5\n", 'version ""'],
      ["x\n0\n", 'version "x"'],
      ["0\n2\ndemo 0 5\n", "expected 2 entries, but found 1"],
      ["0\n0\ndemo 0 5\n", "expected 0 entries, but found 1"],
      ["0\nmany\n", "expected many entries"],
      ["0\n1\ndemo 0\n", '"undefined" is not an integer'],
      ["0\n1\ndemo 0 5x\n", '"5x" is not an integer'],
      ["0\n1\ndemo x 5\n", '"x" is not an integer'],
    ]
  ) {
    const error = assertThrows(() => readOffsets(text), MalformedFileError, message);
    assertEquals(error.message.includes(PATH), true);
  }
});

Deno.test("leader epoch checkpoint: has a version, a count and each epoch's start offset", () => {
  const files = filesWith("");
  const entries = [{ epoch: 0, startOffset: 0 }, { epoch: 7, startOffset: 1049 }];
  writeLeaderEpochs(files, PATH, entries);
  assertEquals(files.readText(PATH), "0\n2\n0 0\n7 1049\n");
  assertEquals(readLeaderEpochs(files, PATH), entries);
  assertThrows(() => readLeaderEpochs(filesWith("0\n1\n7\n"), PATH), MalformedFileError);
});

Deno.test("partition.metadata: has a version and a topic ID, without a trailing newline", () => {
  const files = new MemoryFiles();
  files.createDirectory("/data/demo-0");
  assertEquals(readPartitionMetadata(files, "/data/demo-0"), null);
  writePartitionMetadata(files, "/data/demo-0", "dTUmRe_tSbeOeVGLK5nQPg");
  assertEquals(
    files.readText("/data/demo-0/partition.metadata"),
    "version: 0\ntopic_id: dTUmRe_tSbeOeVGLK5nQPg",
  );
  assertEquals(readPartitionMetadata(files, "/data/demo-0"), "dTUmRe_tSbeOeVGLK5nQPg");
});

Deno.test("partition.metadata: an unknown version or a missing topic ID is rejected", () => {
  for (const text of ["", "version: 1\ntopic_id: a\n", "version: 0\n", "topic_id: a\nversion: 0"]) {
    const files = new MemoryFiles();
    files.putText("/data/demo-0/partition.metadata", text);
    assertThrows(() => readPartitionMetadata(files, "/data/demo-0"), MalformedFileError);
  }
});

Deno.test("clean shutdown: the marker contains a version and the broker epoch, and can be removed", () => {
  const files = new MemoryFiles();
  files.createDirectory("/data");
  assertEquals(readCleanShutdown(files, "/data"), { clean: false, brokerEpoch: -1 });
  writeCleanShutdown(files, "/data", 42);
  assertEquals(files.readText("/data/.kafka_cleanshutdown"), '{"version":0,"brokerEpoch":42}');
  assertEquals(readCleanShutdown(files, "/data"), { clean: true, brokerEpoch: 42 });
  removeCleanShutdown(files, "/data");
  removeCleanShutdown(files, "/data");
  assertEquals(readCleanShutdown(files, "/data"), { clean: false, brokerEpoch: -1 });
});

Deno.test("clean shutdown: an empty or malformed marker means clean, with an unknown broker epoch", () => {
  for (const text of ["", "{}", '{"version":0,"brokerEpoch":null}', "{", "[1"]) {
    const files = new MemoryFiles();
    files.putText("/data/.kafka_cleanshutdown", text);
    assertEquals(readCleanShutdown(files, "/data"), { clean: true, brokerEpoch: -1 }, text);
  }
});

Deno.test("checkpoints and the clean shutdown marker are fsynced when written", () => {
  const files = new MemoryFiles();
  files.createDirectory("/data/demo-0");
  writeOffsetCheckpoint(files, "/data/offsets", []);
  writeLeaderEpochs(files, "/data/epochs", []);
  writeCleanShutdown(files, "/data", 1);
  const before = files.paths.map((path) => files.readText(path));
  files.crash();
  assertEquals(files.paths.map((path) => files.readText(path)), before);
});
