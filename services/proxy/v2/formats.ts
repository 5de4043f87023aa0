/** Serializes v2 keys and values in the embedded format that the Content-Type specifies. */
import type { Call } from "../http/call.ts";
import { badRequest, unprocessable } from "../http/errors.ts";
import { plainBytes, type PlainFormat } from "../records/plain.ts";
import { RecordSchemas } from "../records/schemas.ts";
import { TextBytes } from "../records/text_bytes.ts";
import type { RegisteredSchema } from "../../registry/serdes.ts";
import type { SchemaType } from "../../registry/schemas/parsed_schema.ts";
import type { Format } from "./media_types.ts";

/** A schema ID or an inline schema. */
export interface SchemaChoice {
  readonly id: number | undefined;
  readonly text: string | undefined;
}

export interface BodySchemas {
  readonly key: SchemaChoice;
  readonly value: SchemaChoice;
}

type Serialize = (data: unknown) => Uint8Array | null | Promise<Uint8Array | null>;

export interface Serializer {
  readonly key: Serialize;
  readonly value: Serialize;
  readonly keySchemaId: number | null;
  readonly valueSchemaId: number | null;
}

const PLAIN: Partial<Record<Format, PlainFormat>> = { binary: "BINARY", json: "JSON" };

const TYPES: Partial<Record<Format, SchemaType>> = {
  avro: "AVRO",
  jsonschema: "JSON",
  protobuf: "PROTOBUF",
};

async function schemaOf(
  schemas: RecordSchemas,
  type: SchemaType,
  { id, text }: SchemaChoice,
  isKey: boolean,
): Promise<RegisteredSchema | null> {
  if (id === undefined && text === undefined) return null;
  const name = isKey ? "key_schema" : "value_schema";
  if (id !== undefined && text !== undefined) {
    throw badRequest(`only one of ${name}_id and ${name} can be used`);
  }
  const schema = await schemas.resolve(id === undefined ? { isKey, type, text } : { isKey, id });
  if (schema.type === type) return schema;
  throw badRequest(`${name}_id=${id} is a schema of type ${schema.type}, not ${type}`);
}

/** Throws an `HttpError` if a requested schema cannot be resolved. */
export async function createSerializer(
  call: Call,
  format: Format,
  topic: string,
  requested: BodySchemas,
): Promise<Serializer> {
  const plain = PLAIN[format];
  if (plain !== undefined) {
    const encoder = new TextBytes();
    const serialize = (data: unknown) => plainBytes(plain, data, encoder);
    return { key: serialize, value: serialize, keySchemaId: null, valueSchemaId: null };
  }
  const schemas = RecordSchemas.of(call, topic);
  const type = TYPES[format]!;
  const key = await schemaOf(schemas, type, requested.key, true);
  const value = await schemaOf(schemas, type, requested.value, false);
  const serialize = (schema: RegisteredSchema | null, missing: Error): Serialize => (data) => {
    if (schema !== null) return schemas.encode(schema, data);
    if (data === undefined) return null;
    throw missing;
  };
  const missing = (what: string, code: number) =>
    unprocessable(`Request includes ${what}s but does not include ${what} schema`, code);
  return {
    key: serialize(key, missing("key", 42201)),
    value: serialize(value, missing("value", 42202)),
    keySchemaId: key?.id ?? null,
    valueSchemaId: value?.id ?? null,
  };
}
