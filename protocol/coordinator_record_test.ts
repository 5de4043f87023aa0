import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { DecodeError, Reader } from "./codec/reader.ts";
import { type EncodedRecord, UnknownCoordinatorRecordError } from "./coordinator_record.ts";
import { type GroupRecord, groupRecords } from "./group_records/mod.ts";

const key = { group: "g", topic: "t", partition: 3 };
const value = { offset: 5, metadata: "m", commitTimestamp: 6, topicId: "dTUmRe_tSbeOeVGLK5nQPg" };

const RECORDS: readonly GroupRecord[] = [
  groupRecords.record("OffsetCommit", key, value, 4),
  groupRecords.tombstone("OffsetCommit", key),
  groupRecords.record("ConsumerGroupMetadata", { groupId: "g" }, { epoch: 2 }),
  groupRecords.tombstone("LegacyOffsetCommit", key),
];

/** Concatenates records, and returns a reader and the position of each. */
function concatenated(records: readonly EncodedRecord[]) {
  const bytes: number[] = [];
  const append = (part: Uint8Array | null) => {
    const start = bytes.push(0xff);
    bytes.push(...part ?? []);
    return [start, part?.length ?? -1];
  };
  const spans = records.map(({ key, value }) => {
    const [keyStart, keyLength] = append(key);
    const [valueStart, valueLength] = append(value);
    return { keyStart, keyLength, valueStart, valueLength };
  });
  return { reader: new Reader(Uint8Array.from(bytes)), spans };
}

Deno.test("coordinator records: round-trip with decode() and decodeAt()", () => {
  const encoded = RECORDS.map((record) => groupRecords.encode(record));
  const { reader, spans } = concatenated(encoded);
  RECORDS.forEach((record, i) => {
    const { key, value } = encoded[i];
    const decoded = groupRecords.decode(key, value);
    assertEquals([decoded.type, decoded.valueVersion], [record.type, record.valueVersion]);
    assertEquals(groupRecords.encode(decoded), encoded[i]);
    assertEquals(groupRecords.decodeAt(reader, spans[i]), decoded);
  });
});

Deno.test("coordinator records: decodeAt() does not read past the end of the key or value", () => {
  const { key, value } = groupRecords.encode(RECORDS[0]);
  const { reader, spans: [span] } = concatenated([{ key, value }, { key, value }]);
  const { keyLength, valueLength } = span;
  assertThrows(
    () => groupRecords.decodeAt(reader, { ...span, keyLength: keyLength - 1 }),
    DecodeError,
  );
  assertThrows(
    () => groupRecords.decodeAt(reader, { ...span, valueLength: valueLength - 1 }),
    DecodeError,
  );
});

Deno.test("coordinator records: unknown types and versions are distinguished from corruption", () => {
  const [{ key, value }] = RECORDS.map((record) => groupRecords.encode(record));
  const unknownType = Uint8Array.of(0, 99, ...key.subarray(2));
  const unknownVersion = Uint8Array.of(0, 5, ...value!.subarray(2));
  assertThrows(() => groupRecords.decode(unknownType, value), UnknownCoordinatorRecordError);
  assertThrows(() => groupRecords.decode(key, unknownVersion), UnknownCoordinatorRecordError);
  assertThrows(() => groupRecords.decode(key, new Uint8Array(1)), DecodeError);
});

Deno.test("coordinator records: the limit on decoded structs applies to each record separately", () => {
  const members = Array.from({ length: 3 }, (_, i) => ({ memberId: `m${i}` }));
  const record = groupRecords.record("GroupMetadata", { group: "g" }, { members }, 4);
  const { key, value } = groupRecords.encode(record);
  const { spans } = concatenated([{ key, value }]);
  const { bytes } = concatenated([{ key, value }]).reader;
  const reader = new Reader(bytes, 0, bytes.length, members.length);
  for (let i = 0; i < 2; i++) groupRecords.decodeAt(reader, spans[0]);
  const narrow = new Reader(bytes, 0, bytes.length, members.length - 1);
  assertThrows(() => groupRecords.decodeAt(narrow, spans[0]), DecodeError);
});
