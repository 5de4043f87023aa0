/** Writes Avro's object container format. */
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { crc32, deflateRaw } from "node:zlib";
import { writeBytes, writeInt, writeString } from "../converters/avro/avro_binary.ts";
import { Output } from "../converters/output.ts";
import type { Block } from "./object_buffer.ts";

export type AvroCodec = "null" | "deflate" | "snappy";

const MAGIC = "Obj\x01";

async function compress(bytes: Uint8Array, codec: AvroCodec): Promise<Uint8Array> {
  if (codec === "null") return bytes;
  if (codec === "deflate") return await promisify(deflateRaw)(bytes);
  const { snappyCompress } = await import("../../lib/compression/snappy.ts");
  const compressed = snappyCompress(bytes);
  const block = new Uint8Array(compressed.length + 4);
  block.set(compressed);
  new DataView(block.buffer).setUint32(compressed.length, crc32(bytes));
  return block;
}

export async function avroContainer(
  schemaText: string,
  codec: AvroCodec,
  blocks: readonly Block[],
  properties: Readonly<Record<string, string>> = {},
): Promise<Uint8Array> {
  // The marker depends on the content, so a repeated upload is identical and no record contains it.
  const hash = createHash("sha256");
  for (const { bytes } of blocks) hash.update(bytes);
  const syncMarker = hash.digest().subarray(0, 16);
  const output = new Output();
  output.ascii(MAGIC);
  const metadata = Object.entries({
    "avro.schema": schemaText,
    "avro.codec": codec,
    ...properties,
  });
  writeInt(output, metadata.length);
  for (const text of metadata.flat()) writeString(output, text);
  writeInt(output, 0);
  output.raw(syncMarker);
  for (const { bytes, recordCount } of blocks) {
    writeInt(output, recordCount);
    writeBytes(output, await compress(bytes, codec));
    output.raw(syncMarker);
  }
  return output.finish();
}
