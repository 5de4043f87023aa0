import { assertEquals } from "../../lib/testing/assert.ts";
import { Reader } from "../codec/reader.ts";
import { Writer } from "../codec/writer.ts";
import { buildBatch } from "./builder.ts";
import { EncodedRecord, type Headers, writeBlob, writeHeaders } from "./encoded_record.ts";

const filled = (length: number) => Uint8Array.from({ length }, (_, i) => i);

const HEADERS: Headers = [[filled(2), null], [filled(0), filled(70)]];
const RECORDS = [
  { timestamp: 1000, key: null, value: filled(0), headers: [] },
  { timestamp: 0, key: filled(3), value: null, headers: HEADERS },
  { timestamp: 2 ** 40, key: filled(200), value: filled(20_000), headers: HEADERS },
];

function encodeAll(): EncodedRecord[] {
  const writer = new Writer();
  const ends = RECORDS.map(({ timestamp, key, value, headers }) => {
    writer.float64(timestamp);
    writeBlob(writer, key);
    writeBlob(writer, value);
    writeHeaders(writer, headers);
    return writer.pos;
  });
  const reader = new Reader(writer.finish());
  return ends.map((end, i) => {
    const start = (ends[i - 1] ?? 0) + Float64Array.BYTES_PER_ELEMENT;
    return new EncodedRecord(reader, start, end - start);
  });
}

Deno.test("encoded record: its fields read back unchanged", () => {
  assertEquals(
    encodeAll().map(({ headers, timestamp, value, key }) => ({ timestamp, key, value, headers })),
    RECORDS,
  );
  assertEquals(
    encodeAll().map((record) =>
      record.hashKey((bytes, start, end) => bytes[end - 1] + end - start)
    ),
    [null, 2 + 3, 199 + 200],
  );
});

Deno.test("encoded record: a batch has the same bytes as with plain records, also if they are mixed", () => {
  const encoded = encodeAll();
  assertEquals(buildBatch(encoded), buildBatch(RECORDS));
  assertEquals(buildBatch([RECORDS[0], encoded[1], RECORDS[2]]), buildBatch(RECORDS));
});
