/** Reads and writes the Avro records of Iceberg's metadata files. */
import { inflateRawSync, zstdDecompressSync } from "node:zlib";
import type { AvroType, Field } from "../../../lib/avro/types.ts";
import { snappyLength, snappyUncompress } from "../../../lib/compression/snappy.ts";
import {
  Input,
  invalidData,
  writeBytes,
  writeLong,
  writeString,
} from "../../converters/avro/avro_binary.ts";
import { parseAvroSchema } from "../../converters/avro/avro_text.ts";
import type { Output } from "../../converters/output.ts";

const MAGIC_BYTES = 4;
const SYNC_MARKER_BYTES = 16;
const CHECKSUM_BYTES = 4;
const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024;

function decompress(block: Uint8Array, codec: string, maxOutputLength: number): Uint8Array {
  if (codec === "null") return block;
  if (codec === "deflate") return inflateRawSync(block, { maxOutputLength });
  if (codec === "zstandard") return zstdDecompressSync(block, { maxOutputLength });
  if (codec !== "snappy") throw invalidData(`the codec ${codec} is not supported`);
  if (snappyLength(block) > maxOutputLength) throw invalidData("it is too large");
  return snappyUncompress(block.subarray(0, -CHECKSUM_BYTES));
}

/** Returns the records of an object container. `nameOf` chooses the key of each field. A long is a `bigint`. */
export function readContainer(bytes: Uint8Array, nameOf: (field: Field) => string): unknown[] {
  const read = (input: Input, type: AvroType): unknown => {
    switch (type.kind) {
      case "null":
        return null;
      case "union":
        return read(input, input.choice(type.branches));
      case "array":
        return input.items(() => read(input, type.items));
      case "record":
        input.countFields(type.fields.length);
        return Object.fromEntries(
          type.fields.map((each) => [nameOf(each), read(input, each.type)]),
        );
      case "map":
      case "enum":
      case "fixed":
        throw invalidData(`a field has the unexpected type ${type.kind}`);
      default:
        return input[type.kind]();
    }
  };
  const file = new Input(bytes, MAGIC_BYTES);
  const header = new Map(file.items(() => [file.string(), file.string()] as const));
  const type = parseAvroSchema(header.get("avro.schema") ?? "");
  const syncMarker = file.bytes(SYNC_MARKER_BYTES).join();
  const records: unknown[] = [];
  for (let bytesLeft = DECOMPRESSED_BYTES_MAX; file.remaining > 0;) {
    const count = file.int();
    const block = new Input(
      decompress(file.bytes(), header.get("avro.codec") ?? "null", bytesLeft),
    );
    bytesLeft -= block.remaining;
    if (count > block.remaining) throw invalidData("a block has more records than bytes");
    for (let i = 0; i < count; i++) records.push(read(block, type));
    const isIntact = block.remaining === 0 && file.bytes(SYNC_MARKER_BYTES).join() === syncMarker;
    if (!isIntact) throw invalidData("a block is corrupt");
  }
  return records;
}

/** Supports the types of `manifests.ts`, in which every union is null or one other type. */
export function writeDatum(output: Output, type: AvroType, value: unknown): void {
  const isNull = value === null || value === undefined;
  if (type.kind === "union") {
    writeLong(output, isNull ? 0n : 1n);
    if (!isNull) writeDatum(output, type.branches[1], value);
  } else if (isNull) throw invalidData("a required field is missing");
  else if (type.kind === "record") {
    for (const field of type.fields) writeDatum(output, field.type, Reflect.get(value, field.name));
  } else if (type.kind === "array") {
    const items = value as readonly unknown[];
    if (items.length > 0) writeLong(output, BigInt(items.length));
    for (const item of items) writeDatum(output, type.items, item);
    writeLong(output, 0n);
  } else if (type.kind === "string") writeString(output, value as string);
  else if (type.kind === "bytes") writeBytes(output, value as Uint8Array);
  else if (type.kind === "boolean") output.byte(Number(value));
  else writeLong(output, BigInt(value as number | bigint));
}
