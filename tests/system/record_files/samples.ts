/** Generators of records that are hard to export: every schema type, framing and header shape. */
import { schemaIdHeaderName } from "../../../client/schema_registry/wire_format.ts";
import { concatenate } from "../../../lib/bytes.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import type { CompleteRecord, RecordInput } from "../../../protocol/records/builder.ts";
import type { SchemaType } from "../../../services/registry/schemas/parsed_schema.ts";

export const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
const hex = (text: string): Uint8Array => Uint8Array.fromHex(text.replaceAll(" ", ""));

export interface SampleSchema {
  readonly type: SchemaType;
  readonly text: string;
  /** Valid data, mostly in a form that encoding its JSON again would not produce. */
  readonly payloads: readonly (readonly [indexes: Uint8Array, data: Uint8Array])[];
}

const avro = (schema: unknown, ...payloads: string[]): SampleSchema => ({
  type: "AVRO",
  text: JSON.stringify(schema),
  payloads: payloads.map((data) => [hex(""), hex(data)]),
});

export const PAYMENT: SampleSchema = avro(
  {
    type: "record",
    name: "Payment",
    fields: [
      { name: "amount", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
      { name: "day", type: { type: "int", logicalType: "date" } },
    ],
  },
  "04 0c1b 9ac502",
  "08 00000c1c 00",
);

export const EVENTS: SampleSchema = {
  type: "PROTOBUF",
  text: `syntax = "proto3"; package shop;
    message Created { int32 id = 1; }
    message Cancelled { int32 id = 1; message Reason { string text = 1; } }`,
  payloads: [
    [hex("02 02"), hex("08 07")],
    [hex("00"), hex("08 07")],
    [hex("04 02 00"), hex("0a 01 3d")],
    [hex("02 02"), hex("")],
    // A repeated scalar, a default value and an unknown field.
    [hex("00"), hex("08 07 08 00 7a 02 68 69")],
  ],
};

export const SCHEMAS: readonly SampleSchema[] = [
  PAYMENT,
  EVENTS,
  avro({ type: "map", values: "int" }, "04 0232 02 0231 04 00", "02 0261 02 02 0261 04 00"),
  avro(["null", "string"], "00", "02 00", "02 08 3d312b31", "02 06 efbbbf"),
  avro("double", "010000000000f87f", "0000000000000080", "000000000000f03f"),
  avro("long", "feffffffffffffffff01", "01"),
  {
    type: "JSON",
    text: '{"properties":{"name":{"type":"string"},"plan":{"type":"string","default":"free"}}}',
    payloads: [
      '{"name":"u0","n":1.0}',
      '{ "2": 1e3,\r\n "1": "\\u00e9\\ud800", "1": 9007199254740993 }',
      '{"encoding":"hex","data":"00"}',
      "null",
      '"text"',
    ].map((json) => [hex(""), encode(json)]),
  },
];

/** How the registry identifies each of `SCHEMAS`. */
export interface SchemaIds {
  readonly id: number;
  readonly guid: string;
}

export function withPrefix(
  id: number,
  [indexes, data]: SampleSchema["payloads"][number],
): Uint8Array {
  return concatenate([hex(id.toString(16).padStart(10, "0")), indexes, data]);
}

const FRAGMENTS = [
  ...["", " ", "\t", "\r", "\n", "\r\n", "\0", "\ufeff", "\ufffd", "\u2028", "\u00a0", "\x1a"],
  ...["'", '"', ",", ";", "|", "=", "+", "-", "@", "\\", "#", "sep=;", "***"],
  ...["null", "NULL", "true", "007", "-1", "+1", "1e3", "a", "é", "张", "😀"],
  ...["{}", "[1]", '{"data":"x"}', '{"a":1.0}'],
];

const plainBytes: fc.Arbitrary<Uint8Array> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.array(fc.constantFrom(...FRAGMENTS), { maxLength: 4 }).map((parts) =>
      encode(parts.join(""))
    ),
  },
  fc.uint8Array({ maxLength: 12 }),
  fc.constantFrom("ff", "c3", "eda080", "c080", "fffe6100", "000000270f01", "0000000001ff").map(
    hex,
  ),
);

interface Part {
  readonly bytes: Uint8Array | null;
  /** The value of the header that identifies the schema. */
  readonly schemaHeader?: Uint8Array;
}

function parts(ids: readonly SchemaIds[]): fc.Arbitrary<Part> {
  const framed = SCHEMAS.flatMap(({ payloads }, i) =>
    payloads.flatMap((payload): Part[] => [{ bytes: withPrefix(ids[i].id, payload) }, {
      bytes: payload[1],
      schemaHeader: concatenate([hex(`01${ids[i].guid.replaceAll("-", "")}`), payload[0]]),
    }])
  );
  return fc.oneof(fc.option(plainBytes).map((bytes) => ({ bytes })), fc.constantFrom(...framed));
}

export function records(ids: readonly SchemaIds[]): fc.Arbitrary<CompleteRecord> {
  const name = fc.oneof(plainBytes, fc.constant(encode("repeated")));
  return fc.record({
    key: parts(ids),
    value: parts(ids),
    headers: fc.array(fc.tuple(name, fc.option(plainBytes)), { maxLength: 3 }),
    timestamp: fc.constantFrom(-1, 0, 1, -86_400_000, 1_700_000_000_123, 1_700_000_000),
  }).map(({ key, value, headers, timestamp }) => ({
    key: key.bytes,
    value: value.bytes,
    headers: [
      ...headers,
      ...[key, value].flatMap(({ schemaHeader }, i) =>
        schemaHeader === undefined
          ? []
          : [[encode(schemaIdHeaderName(i === 0)), schemaHeader] as const]
      ),
    ],
    timestamp,
  }));
}

/** A record as one string, so that a failed comparison is readable. */
export function fingerprint({ key, value, headers = [], timestamp }: RecordInput): string {
  const show = (bytes?: Uint8Array | null) => bytes?.toHex() ?? null;
  return JSON.stringify([timestamp, show(key), show(value), headers.map((pair) => pair.map(show))]);
}

/** An export in any format as version 0.4.0 wrote it: without fingerprints and the partition count. */
export function asOlderExport(text: string): string {
  return text.startsWith("topic,")
    ? text.replace(/(?:,[^,\r\n]*){3}\r\n/g, "\r\n")
    : text.replace(/,"fingerprint":"\w+"|,"partitionCount":\d+/g, "");
}
