import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { MalformedFileError } from "../text_formats.ts";
import {
  type ProducerSnapshotEntry,
  readProducerSnapshot,
  writeProducerSnapshot,
} from "./producer_snapshot.ts";

const PATH = "/data/demo-0/00000000000000000042.snapshot";

const ENTRIES: ProducerSnapshotEntry[] = [
  {
    producerId: 1000,
    epoch: 3,
    lastSequence: 41,
    lastOffset: 41,
    offsetDelta: 2,
    timestamp: 1_700_000_000_000,
    coordinatorEpoch: 7,
    currentTxnFirstOffset: 40,
  },
  {
    producerId: 2 ** 40,
    epoch: 0,
    lastSequence: -1,
    lastOffset: -1,
    offsetDelta: 0,
    timestamp: -1,
    coordinatorEpoch: -1,
    currentTxnFirstOffset: -1,
  },
];

function written(entries: readonly ProducerSnapshotEntry[]): MemoryFiles {
  const files = new MemoryFiles();
  files.createDirectory("/data/demo-0");
  writeProducerSnapshot(files, PATH, entries);
  return files;
}

Deno.test("producer snapshot: has a version, a CRC, a count and 46 bytes per producer", () => {
  const files = written(ENTRIES);
  const bytes = files.readFile(PATH);
  assertEquals(bytes.length, 2 + 4 + 4 + 2 * 46);
  assertEquals(bytes.subarray(0, 2).toHex(), "0001");
  assertEquals(bytes.subarray(6, 10).toHex(), "00000002");
  assertEquals(
    bytes.subarray(10, 56).toHex(),
    "00000000000003e8" + "0003" + "00000029" + "0000000000000029" + "00000002" +
      "0000018bcfe56800" + "00000007" + "0000000000000028",
  );
  assertEquals(readProducerSnapshot(files, PATH), ENTRIES);
});

Deno.test("producer snapshot: an empty snapshot matches Kafka's bytes", () => {
  assertEquals(written([]).readFile(PATH).toHex(), "000148674bc700000000");
  assertEquals(readProducerSnapshot(written([]), PATH), []);
});

Deno.test("producer snapshot: any corruption throws an error that names the file", () => {
  const intact = written(ENTRIES).readFile(PATH);
  const assertRejected = (bytes: Uint8Array, message = "") => {
    const files = new MemoryFiles();
    files.put(PATH, bytes);
    assertThrows(
      () => readProducerSnapshot(files, PATH),
      MalformedFileError,
      `${PATH}: ${message}`,
    );
  };
  for (let at = 0; at < intact.length; at++) {
    const corrupt = intact.slice();
    corrupt[at] ^= 0x10;
    assertRejected(corrupt);
  }
  for (const length of [0, 1, 5, 9, 10, 55, intact.length - 1]) {
    assertRejected(intact.subarray(0, length));
  }
  assertRejected(Uint8Array.of(...intact, 0));
  const version = intact.slice();
  version[1] = 2;
  assertRejected(version, "unknown version 2");
});
