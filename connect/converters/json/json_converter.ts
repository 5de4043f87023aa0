/** `org.apache.kafka.connect.json.JsonConverter`. */
import { customKey, InvalidValue, key, parseConfig } from "../../config/config_def.ts";
import { DataError } from "../../data/errors.ts";
import type { ConverterPlugin } from "../../plugins/plugin.ts";
import { JsonDecoder } from "./json_decoder.ts";
import { JsonEncoder } from "./json_encoder.ts";
import { parseJson } from "./json_parser.ts";
import { readSchema } from "./json_schema.ts";
import { compileReader } from "./json_values.ts";

/** The cache allocates its index up front. */
const CACHED_SCHEMAS_MAX = 10_000;

function checkSchemaText(text: string): string {
  try {
    const node = parseJson(text);
    if (node !== null) compileReader(readSchema(node, true), true);
    return text;
  } catch (error) {
    throw error instanceof DataError ? new InvalidValue(error.message) : error;
  }
}

const CONFIG = {
  "schemas.enable": key.boolean({
    doc: 'Wrap each record in an envelope with "schema" and "payload".',
    default: "true",
    importance: "HIGH",
    group: "Schemas",
  }),
  "schemas.cache.size": key.int({
    doc: "Maximum number of parsed schemas to cache.",
    default: "1000",
    min: 0,
    importance: "HIGH",
    group: "Schemas",
  }),
  "schema.content": customKey("STRING", {
    doc: "Schema with which a sink reads records that have no envelope. Requires schemas.enable.",
    default: null,
    importance: "HIGH",
    group: "Schemas",
  }, checkSchemaText),
  "decimal.format": key.oneOf(["BASE64", "NUMERIC"], {
    doc: "Write decimals as Base64 of their unscaled value, or as JSON numbers.",
    default: "BASE64",
    importance: "LOW",
    group: "Serialization",
  }),
  "replace.null.with.default": key.boolean({
    doc: "Replace a null with the default value of its schema.",
    default: "true",
    importance: "LOW",
    group: "Serialization",
  }),
};

export const jsonConverter: ConverterPlugin = {
  type: "converter",
  roles: ["converter", "header_converter"],
  config: CONFIG,
  create(raw) {
    const config = parseConfig(CONFIG, raw);
    const options = {
      hasEnvelope: config["schemas.enable"],
      usesDefaults: config["replace.null.with.default"],
      decimalFormat: config["decimal.format"],
      schemaText: config["schema.content"],
      cachedSchemasMax: Math.min(Math.max(1, config["schemas.cache.size"]), CACHED_SCHEMAS_MAX),
    };
    const encoder = new JsonEncoder(options);
    const decoder = new JsonDecoder(options);
    return {
      encode: (_topic, schema, value) =>
        schema === null && value === null ? null : encoder.encode(schema, value),
      decode: (_topic, bytes) =>
        bytes === null ? { schema: null, value: null } : decoder.decode(bytes),
    };
  },
};
