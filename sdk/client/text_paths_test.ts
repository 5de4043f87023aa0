/** The client passes JSON and ASCII headers as text. The results must equal those of the general path, which uses bytes. */
import { Buffer } from "node:buffer";
import { estimateRecordSize } from "../../client/producer/producer.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import { codec } from "../codecs/codecs.ts";
import { RecordBuffer } from "./consumer/record_buffer.ts";
import { RecordDecoder } from "./consumer/record_decoder.ts";
import { asciiHeadersOf, RecordEncoder } from "./producer/record_encoder.ts";

const texts = fc.oneof(
  fc.string(),
  fc.string({ unit: "binary" }),
  fc.constantFrom("ab", "ac", "é", "\ud800", "__proto__", "__value_schema_id", "\0\0\0\0\x01"),
  fc.constantFrom(24, 25, 63, 64, 65, 8191, 8192).map((length) => "x".repeat(length)),
);
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const blobs = fc.oneof(texts.map(utf8), fc.uint8Array());
const numbers = fc.oneof(
  fc.bigInt(-(2n ** 55n), 2n ** 55n).map(String),
  fc.constantFrom("1e999", "-1E300", "9007199254740993.5"),
);
const documents = fc.oneof(
  fc.json({ stringUnit: "binary" }),
  fc.tuple(numbers, fc.constantFrom("a", "b", "__proto__"), numbers)
    .map(([first, name, second]) => `{"a":[${first}],"${name}": ${second}}`),
  fc.integer({ min: 256, max: 259 }).map((depth) => "[".repeat(depth) + "]".repeat(depth)),
);
const prefixes = fc.constantFrom("", "", "", "\0", "\ufeff", "\ufeff\ufeff");
const payloads = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(prefixes, documents).map((parts) => utf8(parts.join(""))) },
  blobs.map((bytes) => Uint8Array.of(0x22, ...bytes, 0x22)),
);

function outcomeOf(run: () => unknown): unknown {
  try {
    return { result: run() };
  } catch (error) {
    return { error: String(error).replace(/Failed to encode .*?: /, "") };
  }
}

function written(fields: Omit<RecordInput, "timestamp">): unknown {
  return [buildBatch([{ ...fields, timestamp: 0 }]).join(), estimateRecordSize(fields)];
}

function bufferOf(fields: Omit<RecordInput, "timestamp">): RecordBuffer {
  const buffer = new RecordBuffer();
  const bytes = buildBatch([{ ...fields, timestamp: 0 }]);
  buffer.append(0, { bytes, aborted: [], lastStableOffset: 1 } as never, () => true);
  buffer.peek();
  return buffer;
}

const encoder = new RecordEncoder("t", codec.json(), codec.json());

Deno.test("a JSON value is written or rejected as by its codec", () => {
  const values = fc.oneof(texts, fc.anything({ withDate: true, withMap: true, withBigInt: true }));
  fc.assert(fc.property(values, (item) => {
    const actual = outcomeOf(() => {
      const value = encoder.encode("value", [item]);
      return written(typeof value === "string" ? { asciiValue: value } : { value });
    });
    assertEquals(actual, outcomeOf(() => written({ value: codec.json().encode([item]) })));
  }));
});

Deno.test("ASCII headers are written with the same bytes as other headers", () => {
  const objects = fc.dictionary(texts, fc.option(texts), { maxKeys: 3 });
  fc.assert(fc.property(objects, (given) => {
    const asciiHeaders = asciiHeadersOf(given);
    fc.pre(asciiHeaders !== undefined);
    assertEquals(written({ asciiHeaders }), written({ headers: encoder.headers(given) }));
  }));
});

Deno.test("a JSON value is read or rejected as by its codec", () => {
  fc.assert(fc.property(payloads, fc.constantFrom("reject", "string"), (value, largeNumbers) => {
    const json = codec.json(undefined, { largeNumbers });
    const decoder = new RecordDecoder("t", json, json);
    const actual = outcomeOf(() => decoder.decode(bufferOf({ value }), 0).value);
    assertEquals(actual, outcomeOf(() => json.decode(value)));
  }));
});

Deno.test("headers are read as text and as copies, whichever names preceded them", () => {
  const decoder = new RecordDecoder("t", codec.bytes, codec.bytes);
  const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
  fc.assert(fc.property(fc.array(fc.tuple(blobs, fc.option(blobs))), (headers) => {
    const buffer = bufferOf({ headers });
    const record = decoder.decode(buffer, 0);
    buffer.data.fill(0);
    assertEquals<unknown>(record.rawHeaders, headers.map(([name, value]) => [textOf(name), value]));
    const expected = Object.fromEntries(headers.map((header) => header.map(textOf)));
    assertEquals(Object.entries(record.headers), Object.entries(expected));
  }));
});
