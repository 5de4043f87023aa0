/** The formats of a registry codec's payload. */
import type { RegisteredSchema } from "../../../client/schema_registry/registry_client.ts";
import type { AvroType } from "../../../lib/avro/types.ts";
import { requireKnownOptions } from "../../runtime/options.ts";
import type { AvroOptions, JsonSchemaOptions, StandardSchema } from "../../codecs.d.ts";
import { compileReader } from "../avro/reader.ts";
import { parseAvroSchema } from "../avro/schema.ts";
import { compileWriter } from "../avro/writer.ts";
import { json } from "../json.ts";
import { validatorOf } from "../standard_schema.ts";

export type Decode<T> = (payload: Uint8Array) => T;

type Longs = NonNullable<AvroOptions["longs"]>;

export interface Format<T> {
  /** The codec's `format`. It omits the schema, so that the values of a store can evolve. */
  readonly name: string;
  readonly type: "AVRO" | "JSON";
  /** The schema to register. It is not needed for reading. */
  schema(): string;
  readonly encode: (value: T) => Uint8Array;
  /** Decodes a payload of the codec's own schema. */
  readonly decode: Decode<T>;
  /** Returns the decoder for another schema. It is absent if `decode` reads the payloads of every schema. */
  readonly resolve?: (writer: Omit<RegisteredSchema, "id">) => Decode<T>;
}

const textOf = (schema: object | string) =>
  typeof schema === "string" ? schema : JSON.stringify(schema);

/** The wire format omits the length of top-level bytes. */
function payloadWriter(type: AvroType, longs: Longs): (value: unknown) => Uint8Array {
  const write = compileWriter(type, longs);
  if (type.kind !== "bytes") return write;
  return (value) => {
    const bytes = write(value);
    return bytes.subarray(bytes.length - (value as Uint8Array).length);
  };
}

function payloadReader<T>(writer: AvroType, reader: AvroType, longs: Longs): Decode<T> {
  const read = compileReader(writer, reader, longs) as Decode<T>;
  if (writer.kind !== "bytes") return read;
  const withLength = compileWriter(writer, longs);
  return (payload) => read(withLength(payload));
}

export function avroFormat<T>(schema: object | string, options: AvroOptions = {}): Format<T> {
  requireKnownOptions("the Avro codec", options, ["longs"]);
  const { longs = "number" } = options;
  if (longs !== "number" && longs !== "bigint") {
    throw new TypeError(`Invalid longs "${longs}": use "number" or "bigint"`);
  }
  // The name of a primitive type is a schema too, but not JSON.
  const text = typeof schema === "string" && /^\w+$/.test(schema) ? `"${schema}"` : textOf(schema);
  const type = parseAvroSchema(text);
  return {
    name: "registry-avro",
    type: "AVRO",
    schema: () => text,
    encode: payloadWriter(type, longs),
    decode: payloadReader(type, type, longs),
    resolve: ({ schema, references }) =>
      payloadReader(parseAvroSchema(schema, references), type, longs),
  };
}

interface StandardJsonSchema {
  readonly jsonSchema?: { output(options: { readonly target: string }): object };
}

/** The codec writes the schema's output, so that is what the registered schema describes. */
function deriveJsonSchema(schema: StandardSchema<unknown>): object {
  const remedy = "set the codec's option jsonSchema";
  const { jsonSchema } = schema["~standard"] as StandardJsonSchema;
  if (jsonSchema === undefined) throw new TypeError(`The schema has no JSON Schema: ${remedy}`);
  try {
    return jsonSchema.output({ target: "draft-07" });
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new TypeError(`Failed to derive a JSON Schema (${reason}): ${remedy}`, { cause });
  }
}

export function jsonFormat<T>(
  schema: StandardSchema<T>,
  options: JsonSchemaOptions = {},
): Format<T> {
  requireKnownOptions("the JSON Schema codec", options, ["jsonSchema", "largeNumbers"]);
  // Unlike `codec.json`, this codec requires a schema.
  validatorOf(schema);
  const { jsonSchema, ...jsonOptions } = options;
  const { encode, decode } = json(schema, jsonOptions);
  return {
    name: "registry-json",
    type: "JSON",
    schema: () => textOf(jsonSchema ?? deriveJsonSchema(schema)),
    encode,
    decode,
  };
}
