/**
 * Schemas for a worker, which has no access to the registry. The worker decodes records with the
 * schemas that it is given, and reports any others that it needs.
 */
import { LRUCache } from "lru-cache";
import {
  prefixedId,
  schemaIdHeaderName,
  type SchemaMark,
} from "../../../client/schema_registry/wire_format.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { RecordCursor } from "../../../protocol/records/record_cursor.ts";
import type {
  ParsedSchema,
  SchemaSource,
  SchemaType,
} from "../../registry/schemas/parsed_schema.ts";
import { parserOf, withParsers } from "../../registry/schemas/parsers.ts";
import { renderData } from "../../registry/schemas/payload.ts";
import type { DecodeBySchema } from "../record_view.ts";
import { ByteSearch } from "./byte_search.ts";

export interface RequiredSchema {
  readonly mark: SchemaMark;
  readonly isKey: boolean;
}

/** A requested schema and the registry's result, which is null if it was not found. */
export interface PortableSchema extends RequiredSchema {
  readonly schema: {
    readonly id: number;
    readonly type: SchemaType;
    readonly subject: string;
    readonly fingerprint: string;
    readonly isAmbiguous?: true;
    readonly source: SchemaSource;
  } | null;
}

/**
 * The maximum number of schema lookups per search. Binary data can appear to reference a different
 * schema in every record.
 */
export const NEEDS_MAX = 200;

function keyOf({ mark, isKey }: RequiredSchema): string {
  return `${isKey} ${"id" in mark ? mark.id : mark.guid}`;
}

const PARSED_MAX = 1_000;

/** Schemas parsed for earlier chunks, by fingerprint. */
const parsedSchemas = new LRUCache<string, ParsedSchema>({ max: PARSED_MAX });

function getParsedSchema({ fingerprint, type, source }: NonNullable<PortableSchema["schema"]>) {
  let parsed = parsedSchemas.get(fingerprint);
  if (parsed === undefined) {
    parsed = parserOf(type)(source);
    parsedSchemas.set(fingerprint, parsed);
  }
  return parsed;
}

export interface SchemaReader {
  readonly decode: DecodeBySchema;
  /** Schemas that were needed but not provided. */
  readonly needed: ReadonlyMap<string, RequiredSchema>;
}

export async function schemaReader(schemas: readonly PortableSchema[]): Promise<SchemaReader> {
  const schemasByKey = await withParsers(() =>
    new Map(schemas.map((each) => {
      const { schema } = each;
      return [keyOf(each), schema && { ...schema, parsed: getParsedSchema(schema) }];
    }))
  );
  const needed = new Map<string, RequiredSchema>();
  const decode: DecodeBySchema = ({ mark, data }, _, isKey) => {
    const need = { mark, isKey };
    const schema = schemasByKey.get(keyOf(need));
    if (schema === undefined && schemasByKey.size + needed.size < NEEDS_MAX) {
      needed.set(keyOf(need), need);
    }
    const rendered = schema ? renderData(schema.parsed, data, { logicalTypes: true }) : null;
    if (!schema || rendered === null) return null;
    const { id, type, subject, fingerprint, isAmbiguous } = schema;
    return { ...rendered, id, type, subject, fingerprint, isAmbiguous };
  };
  return { decode, needed };
}

const GUID_HEADERS = [true, false].map((isKey) =>
  new ByteSearch(new TextEncoder().encode(schemaIdHeaderName(isKey)))
);
const cursor = new RecordCursor();

/**
 * Returns whether any record may have been written with a schema, in which case its text differs
 * from its bytes.
 */
export function mayHaveSchemaId(data: Uint8Array, batch: BatchView): boolean {
  cursor.reset(data, 0, data.length, batch.recordCount);
  let hasHeaders = false;
  while (cursor.next()) {
    if (prefixedId(data, cursor.valueStart, cursor.valueLength) !== null) return true;
    if (prefixedId(data, cursor.keyStart, cursor.keyLength) !== null) return true;
    hasHeaders ||= cursor.headerCount > 0;
  }
  return hasHeaders && GUID_HEADERS.some((header) => header.occursIn(data));
}
