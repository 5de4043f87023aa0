/** Every form that the writer produces is read back as the same bytes, without a registry. */
import { readRecordFile } from "../../../client/record_files/read/read.ts";
import type { FileContent, ReadOptions } from "../../../client/record_files/types.ts";
import { EXPORT_WRITERS, type ExportFormat } from "../../../client/record_files/write.ts";
import { formatCompact } from "../../../client/record_files/write_compact.ts";
import { recordDecoder } from "../../../cli/records/decode_records.ts";
import type { SchemaMark } from "../../../client/schema_registry/wire_format.ts";
import type { Format } from "../../../services/records/content.ts";
import { searchChunk } from "../../../services/records/scan/chunk.ts";
import { withSchemas } from "../../../services/records/scan/with_schemas.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import {
  buildBatch,
  type CompleteRecord,
  type RecordInput,
} from "../../../protocol/records/builder.ts";
import { parserOf, withParsers } from "../../../services/registry/schemas/parsers.ts";
import { renderData } from "../../../services/registry/schemas/payload.ts";
import type { RegisteredSchema, Serdes } from "../../../services/registry/serdes.ts";
import { encode, fingerprint, records, SCHEMAS, withPrefix } from "./samples.ts";

const PARTITION = 3;
const RUNS = scaled(150);

const registered: RegisteredSchema[] = await withParsers(() =>
  SCHEMAS.map(({ type, text }, i) => ({
    id: i + 1,
    guid: `00000000-0000-0000-0000-00000000000${i}`,
    subject: "s",
    version: 1,
    type,
    text,
    references: [],
    parsed: parserOf(type)({ text, references: [] }),
  }))
);

const serdes = {
  schemaOf: (mark: SchemaMark) =>
    Promise.resolve(
      registered.find(({ id, guid }) => "id" in mark ? mark.id === id : mark.guid === guid) ?? null,
    ),
  sourceOf: ({ text }: RegisteredSchema) => Promise.resolve({ text, references: [] }),
} as unknown as Serdes;

const batches = fc.array(records(registered), { minLength: 1, maxLength: 12 });
const encodings = fc.constantFrom<Format>(
  "auto",
  "auto",
  "schema",
  "text",
  "json",
  "hex",
  "base64",
);
const chunkSizes = fc.constantFrom(7, 100, 65_536);

async function exported(
  inputs: readonly RecordInput[],
  format: ExportFormat,
  keyFormat: Format = "auto",
  valueFormat: Format = "auto",
): Promise<string> {
  const end = inputs.length;
  const { found } = await withSchemas(() => Promise.resolve(serdes), searchChunk)({
    spec: {
      topic: "t",
      filter: {},
      fromTime: -Infinity,
      toTime: Infinity,
      masks: [],
      keyFormat,
      valueFormat,
      export: { format, topicId: "", partitionCount: PARTITION + 1 },
    },
    partition: PARTITION,
    fetched: {
      bytes: buildBatch(inputs),
      highWatermark: end,
      lastStableOffset: end,
      logStartOffset: 0,
      aborted: [],
    },
    from: 0,
    to: end,
    keep: "first",
    matchesMax: Infinity,
    charactersMax: Infinity,
  });
  const { header, lineEnd } = EXPORT_WRITERS[format];
  return header + found.map(({ text }) => text + lineEnd).join("");
}

async function consumed(
  inputs: readonly CompleteRecord[],
  withSchema: boolean,
): Promise<string> {
  const decode = recordDecoder(serdes, "t");
  const lines = await Promise.all(inputs.map(async (input, offset) => {
    const record = { ...input, offset };
    return `${formatCompact("t", PARTITION, withSchema ? await decode(record) : record)}\n`;
  }));
  return lines.join("");
}

async function readAll(text: string, chunkSize = 65_536, options: ReadOptions = {}) {
  const bytes = encode(text);
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += chunkSize) yield bytes.subarray(at, at + chunkSize);
  }
  const items = await Array.fromAsync(readRecordFile(chunks(), options));
  return items.filter(({ type }) => type !== "description" && type !== "warning").map((item) => {
    assert(item.type === "record", `${JSON.stringify(item)} in ${JSON.stringify(text)}`);
    return item.record;
  });
}

function bytesOf(content: FileContent): Uint8Array | null {
  assert(content === null || content instanceof Uint8Array, "the content would be encoded again");
  return content;
}

async function assertReadsAs(
  text: string,
  inputs: readonly RecordInput[],
  chunkSize: number,
  options?: ReadOptions,
) {
  const read = await readAll(text, chunkSize, options);
  assertEquals(
    read.map(({ key, value, headers, timestamp }) =>
      fingerprint({
        key: bytesOf(key),
        value: bytesOf(value),
        headers: headers.map(([name, value]) => [name, bytesOf(value)]),
        timestamp: timestamp!,
      })
    ),
    inputs.map(fingerprint),
  );
  assert(read.every(({ partition }) => partition === PARTITION));
}

Deno.test("every sample payload is valid for its schema", () => {
  SCHEMAS.forEach(({ payloads }, i) => {
    for (const payload of payloads) {
      const data = withPrefix(0, payload).subarray(5);
      assert(renderData(registered[i].parsed, data) !== null, `schema ${i}: ${data.toHex()}`);
    }
  });
});

for (const format of ["jsonl", "csv"] as const) {
  Deno.test(`a ${format} export is read back as the same bytes, whatever encodings were requested`, () =>
    fc.assert(
      fc.asyncProperty(
        batches,
        encodings,
        encodings,
        fc.constantFrom("", "\ufeff"),
        chunkSizes,
        async (inputs, keyAs, valueAs, bom, chunkSize) =>
          await assertReadsAs(
            bom + await exported(inputs, format, keyAs, valueAs),
            inputs,
            chunkSize,
          ),
      ),
      { numRuns: RUNS },
    ));
}

Deno.test("the output of consume --json is read back as the same bytes, with and without --schema", () => {
  const options = fc.constantFrom<ReadOptions>({}, { defaultDialect: "compact", format: "json" }, {
    defaultDialect: "export",
  });
  return fc.assert(
    fc.asyncProperty(
      batches,
      fc.boolean(),
      chunkSizes,
      options,
      async (inputs, withSchema, chunkSize, options) =>
        await assertReadsAs(await consumed(inputs, withSchema), inputs, chunkSize, options),
    ),
    { numRuns: RUNS },
  );
});

Deno.test("edited text overrides the original bytes, and keeps its Protobuf message", async () => {
  const inputs = [{
    key: null,
    value: withPrefix(2, SCHEMAS[1].payloads[0]),
    headers: [],
    timestamp: 1,
  }];
  for (
    const text of [
      await exported(inputs, "jsonl"),
      await exported(inputs, "csv"),
      await consumed(inputs, true),
    ]
  ) {
    const [{ value }] = await readAll(text.replace(":7}", ":8}"));
    assert(value !== null && "json" in value, text);
    assertEquals([value.json, value.schemaId, value.message], ['{"id":8}', 2, "shop.Cancelled"]);
  }
});
