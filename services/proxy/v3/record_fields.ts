/** Parses a v3 produce record: `{partition_id, headers, key, value, timestamp}`. */
import type { z } from "zod";
import { badBody } from "../http/errors.ts";
import { fromBase64, PLAIN_FORMATS } from "../records/plain.ts";
import type { DATA_FORMATS, HEADER, RECORD, RECORD_DATA, STRATEGIES } from "./requests.ts";

type DataFormat = typeof DATA_FORMATS[number];

export type SubjectNameStrategy = typeof STRATEGIES[number];

/** A key or value with its serialization settings. */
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

/** Rejects invalid field combinations, such as a schema that is specified in more than one way. */
function checkSchemaFields(data: RecordData, where: string): void {
  const { format, subject, strategy, schemaId, schemaVersion, schema } = data;
  const needsSchema = format !== undefined && !PLAIN.includes(format);
  if ((subject ?? strategy ?? schemaId ?? schemaVersion ?? schema) === undefined && !needsSchema) {
    return; // Fast path: this runs for every record, and most have no schema.
  }
  const specified = Object.entries({
    subject_name_strategy: strategy,
    subject,
    schema_id: schemaId,
    schema_version: schemaVersion,
    schema,
  }).filter(([, value]) => value !== undefined).map(([name]) => name);
  if (strategy !== undefined && subject !== undefined) {
    throw badBody(`${where}: Only one of 'subject_name_strategy' or 'subject' can be used.`);
  }
  if (specified.filter((name) => name.startsWith("schema")).length > 1) {
    throw badBody(`${where}: Only one of 'schema_id', 'schema_version' or 'schema' can be used.`);
  }
  if (format === undefined) return;
  if (!needsSchema) {
    throw badBody(`${where}: 'type=${format}' cannot be used with '${specified[0]}'.`);
  }
  if (schema === undefined) {
    throw badBody(`${where}: type ${format} requires the schema field`);
  }
}

function parseData(
  fields: z.output<typeof RECORD_DATA> | null | undefined,
  name: "key" | "value",
): RecordData | undefined {
  if (fields === undefined || fields === null) return undefined;
  const data = {
    format: fields.type,
    subject: fields.subject,
    strategy: fields.subject_name_strategy,
    schemaId: fields.schema_id,
    schemaVersion: fields.schema_version,
    schema: fields.schema,
    data: fields.data ?? undefined,
  };
  checkSchemaFields(data, name);
  return data;
}

function parseHeader(fields: z.output<typeof HEADER>): readonly [Uint8Array, Uint8Array | null] {
  const name = encoder.encode(fields.name);
  const { value } = fields;
  if (value === undefined || value === null) return [name, null];
  try {
    if (value.length % 4 > 0) throw new SyntaxError("missing padding");
    return [name, fromBase64(value)];
  } catch {
    throw badBody(`header value "${value}" is not a valid base64 string`);
  }
}

/** Throws an `HttpError` if the record is invalid. */
export function parseRecord(fields: z.output<typeof RECORD>): RecordFields {
  return {
    partition: fields.partition_id,
    headers: fields.headers?.map(parseHeader) ?? [],
    key: parseData(fields.key, "key"),
    value: parseData(fields.value, "value"),
    timestamp: fields.timestamp,
  };
}
