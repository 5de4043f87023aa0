/** A record as version 3 of the API writes it: `{partition_id, headers, key, value, timestamp}`. */
import { badBody } from "../http/errors.ts";
import { Fields } from "../http/fields.ts";
import { fromBase64, PLAIN_FORMATS } from "../records/plain.ts";

export const RECORD_FIELDS = ["partition_id", "headers", "key", "value", "timestamp"] as const;

const DATA_FORMATS = [...PLAIN_FORMATS, "AVRO", "JSONSCHEMA", "PROTOBUF"] as const;
type DataFormat = typeof DATA_FORMATS[number];

const STRATEGIES = ["TOPIC_NAME", "RECORD_NAME", "TOPIC_RECORD_NAME"] as const;
export type SubjectNameStrategy = typeof STRATEGIES[number];

const DATA_FIELDS = [
  "type",
  "subject",
  "subject_name_strategy",
  "schema_id",
  "schema_version",
  "schema",
  "data",
] as const;

/** A key or a value, and how it is to be written. */
export interface RecordData {
  readonly format: DataFormat | undefined;
  readonly subject: string | undefined;
  readonly strategy: SubjectNameStrategy | undefined;
  readonly schemaId: number | undefined;
  readonly schemaVersion: number | undefined;
  readonly schema: string | undefined;
  readonly data: unknown;
}

export interface RecordFields {
  readonly partition: number | undefined;
  readonly headers: (readonly [Uint8Array, Uint8Array | null])[];
  readonly key: RecordData | undefined;
  readonly value: RecordData | undefined;
  readonly timestamp: number | undefined;
}

const encoder = new TextEncoder();

const PLAIN: readonly DataFormat[] = PLAIN_FORMATS;

/** Which fields go together: a schema is told in one way only. */
function checkChoice(data: RecordData, where: string): void {
  const { format, subject, strategy, schemaId, schemaVersion, schema } = data;
  const needsSchema = format !== undefined && !PLAIN.includes(format);
  if ((subject ?? strategy ?? schemaId ?? schemaVersion ?? schema) === undefined && !needsSchema) {
    return; // Most records have no schema, and this is done for each.
  }
  const given = Object.entries({
    subject_name_strategy: strategy,
    subject,
    schema_id: schemaId,
    schema_version: schemaVersion,
    schema,
  }).filter(([, value]) => value !== undefined).map(([name]) => name);
  if (strategy !== undefined && subject !== undefined) {
    throw badBody(`${where}: only one of subject_name_strategy and subject can be used`);
  }
  if (given.filter((name) => name.startsWith("schema")).length > 1) {
    throw badBody(`${where}: only one of schema_id, schema_version and schema can be used`);
  }
  if (format === undefined) return;
  if (!needsSchema) throw badBody(`${where}: type ${format} cannot be used with ${given[0]}`);
  if (schema === undefined) {
    throw badBody(`${where}: type ${format} needs the text of a schema in schema`);
  }
}

function dataFrom(fields: Fields, name: "key" | "value"): RecordData | undefined {
  const value = fields.any(name);
  if (value === undefined) return undefined;
  const own = Fields.of(value, DATA_FIELDS, name);
  const data = {
    format: own.oneOf("type", DATA_FORMATS),
    subject: own.text("subject"),
    strategy: own.oneOf("subject_name_strategy", STRATEGIES),
    schemaId: own.integer("schema_id"),
    schemaVersion: own.integer("schema_version"),
    schema: own.text("schema"),
    data: own.any("data"),
  };
  if (!own.has("data")) throw badBody(`${name}.data is missing`);
  checkChoice(data, name);
  return data;
}

function headerFrom(fields: Fields): readonly [Uint8Array, Uint8Array | null] {
  const name = encoder.encode(fields.required("name", fields.text("name")));
  const value = fields.text("value");
  if (value === undefined) return [name, null];
  try {
    if (value.length % 4 > 0) throw new SyntaxError("the end is missing");
    return [name, fromBase64(value)];
  } catch {
    throw badBody(`the header's value "${value}" is not a valid base64 string`);
  }
}

/** Throws an `HttpError` where something does not fit. */
export function recordFrom(fields: Fields): RecordFields {
  const partition = fields.integer("partition_id");
  const headers = fields.objects("headers", ["name", "value"]) ?? [];
  return {
    partition,
    headers: headers.map(headerFrom),
    key: dataFrom(fields, "key"),
    value: dataFrom(fields, "value"),
    timestamp: fields.time("timestamp"),
  };
}
