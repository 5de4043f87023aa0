import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { zstdCompress } from "../../../lib/compression/zstd.ts";
import { avroContainer } from "../../bucket/avro_container.ts";
import { MANIFEST_LIST } from "./manifests.ts";

/** Older writers use this name for `added_files_count`. */
const FIELD = { name: "added_data_files_count", type: ["int", "null"], "field-id": 504 };
const SCHEMA = JSON.stringify({ type: "record", name: "r", fields: [FIELD] });
const BLOCK = { bytes: Uint8Array.of(0, 14), recordCount: 1 };

Deno.test("a manifest list is read by field ID, with each of Iceberg's codecs", async () => {
  const zstd = { ...BLOCK, bytes: zstdCompress(BLOCK.bytes, 1) };
  const files = await Promise.all([
    ...(["null", "deflate", "snappy"] as const).map((codec) =>
      avroContainer(SCHEMA, codec, [BLOCK, BLOCK])
    ),
    avroContainer(SCHEMA, "null", [zstd, zstd], { "avro.codec": "zstandard" }),
  ]);
  for (const file of files) {
    assertEquals(MANIFEST_LIST.read(file).map((each) => each.added_files_count), [7, 7]);
  }
  const xz = await avroContainer(SCHEMA, "null", [BLOCK], { "avro.codec": "xz" });
  assertThrows(() => MANIFEST_LIST.read(xz), Error, "the codec xz");
});
