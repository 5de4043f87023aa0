/** The converters' entries in the catalog. */
import { VERSION } from "../../lib/version.ts";
import type { ConverterPlugin, PluginEntry } from "../plugins/plugin.ts";

function entry(className: string, load: () => Promise<ConverterPlugin>): PluginEntry {
  return { className, type: "converter", version: VERSION, load };
}

const BINARY_TYPES = [
  "ByteArray",
  "Boolean",
  "Short",
  "Integer",
  "Long",
  "Float",
  "Double",
] as const;

export const CONVERTER_ENTRIES: readonly PluginEntry[] = [
  entry(
    "org.apache.kafka.connect.json.JsonConverter",
    async () => (await import("./json/json_converter.ts")).jsonConverter,
  ),
  entry(
    "org.apache.kafka.connect.storage.StringConverter",
    async () => (await import("./text_converters.ts")).stringConverter,
  ),
  entry(
    "org.apache.kafka.connect.storage.SimpleHeaderConverter",
    async () => (await import("./text_converters.ts")).simpleHeaderConverter,
  ),
  entry(
    "io.confluent.connect.avro.AvroConverter",
    async () => (await import("./avro/avro_converter.ts")).avroConverter,
  ),
  ...BINARY_TYPES.map((type) =>
    entry(
      `org.apache.kafka.connect.converters.${type}Converter`,
      async () => (await import("./binary_converters.ts")).BINARY_CONVERTERS[`${type}Converter`],
    )
  ),
];
