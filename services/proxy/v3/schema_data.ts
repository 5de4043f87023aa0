/** Serializes v3 keys and values with a schema from the registry. */
import { schemaIdHeaderName } from "../../../client/schema_registry/wire_format.ts";
import {
  type RecordSchemas,
  SCHEMA_TYPES,
  type SchemaRequest,
  TYPE_NAMES,
} from "../records/schemas.ts";
import type { RegisteredSchema } from "../../registry/serdes.ts";
import type { RecordData, RecordFields } from "./record_fields.ts";
import type { Serialized } from "./record_producer.ts";

function toSerialized(bytes: Uint8Array, schema: RegisteredSchema): Serialized {
  return {
    bytes,
    details: {
      type: TYPE_NAMES[schema.type],
      subject: schema.subject,
      schema_id: schema.id,
      schema_version: schema.version,
    },
  };
}

async function findAndWrite(
  schemas: RecordSchemas,
  request: SchemaRequest,
  data: unknown,
): Promise<Serialized> {
  const schema = await schemas.resolve(request);
  return toSerialized(await schemas.encode(schema, data), schema);
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Deserializers prefer this header to the schema ID prefix, so a record must not have both. */
async function writeWithHeader(
  schemas: RecordSchemas,
  request: SchemaRequest,
  data: unknown,
  index: number,
): Promise<Serialized> {
  const schema = schemas.cached(request) ?? await schemas.resolve(request);
  const { payload, header } = await schemas.encodeWithHeader(schema, data, request.isKey);
  return { ...toSerialized(payload, schema), header: { index, value: header[1] } };
}

/**
 * Returns synchronously if the previous record used the same schema. Throws an `HttpError` if the
 * schema does not exist or the data does not match it.
 */
export function schemaBytes(
  schemas: RecordSchemas,
  { data, ...choice }: RecordData,
  isKey: boolean,
  headers: RecordFields["headers"],
): Serialized | Promise<Serialized> {
  const request: SchemaRequest = {
    isKey,
    subject: choice.subject,
    strategy: choice.strategy,
    id: choice.schemaId,
    version: choice.schemaVersion,
    text: choice.schema,
    type: choice.format && SCHEMA_TYPES[choice.format],
  };
  const index = headers.findLastIndex(([name]) =>
    decoder.decode(name) === schemaIdHeaderName(isKey)
  );
  if (index >= 0) return writeWithHeader(schemas, request, data, index);
  const schema = schemas.cached(request);
  if (schema === null) return findAndWrite(schemas, request, data);
  const bytes = schemas.encode(schema, data);
  return bytes instanceof Promise
    ? bytes.then((encoded) => toSerialized(encoded, schema))
    : toSerialized(bytes, schema);
}
