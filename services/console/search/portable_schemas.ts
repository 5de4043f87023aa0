/**
 * Schemas for a worker, which has no registry: it is given those that are known, reads data with them, and tells
 * which others it would have needed.
 */
import { LRUCache } from "lru-cache";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { RecordCursor } from "../../../protocol/records/record_cursor.ts";
import type {
  ParsedSchema,
  SchemaSource,
  SchemaType,
} from "../../registry/schemas/parsed_schema.ts";
import { parserOf, withParsers } from "../../registry/schemas/parsers.ts";
import {
  headerOfGuid,
  PREFIX_BYTES,
  renderData,
  type SchemaMark,
} from "../../registry/schemas/payload.ts";
import type { DecodeBySchema } from "../records/record_view.ts";
import { ByteSearch } from "./byte_search.ts";

export interface SchemaNeed {
  readonly mark: SchemaMark;
  readonly isKey: boolean;
}

/** A need with what the registry has for it; null for nothing. */
export interface PortableSchema extends SchemaNeed {
  readonly schema: {
    readonly id: number;
    readonly type: SchemaType;
    readonly subject: string;
    readonly isAmbiguous?: true;
    readonly source: SchemaSource;
  } | null;
}

/** How many are asked for in a search: binary data may look as if it named a schema, each time another one. */
export const NEEDS_MAX = 200;

function keyOf({ mark, isKey }: SchemaNeed): string {
  return `${isKey} ${"id" in mark ? mark.id : mark.guid}`;
}

const PARSED_MAX = 1_000;

/** Schemas of earlier pieces, by id and subject. */
const parsedSchemas = new LRUCache<string, ParsedSchema>({ max: PARSED_MAX });

function parsedOf({ id, subject, type, source }: NonNullable<PortableSchema["schema"]>) {
  const key = `${id} ${subject}`;
  let parsed = parsedSchemas.get(key);
  if (parsed === undefined) {
    parsed = parserOf(type)(source);
    parsedSchemas.set(key, parsed);
  }
  return parsed;
}

export interface SchemaReader {
  readonly decode: DecodeBySchema;
  /** What was needed and not known. */
  readonly needed: ReadonlyMap<string, SchemaNeed>;
}

export async function schemaReader(schemas: readonly PortableSchema[]): Promise<SchemaReader> {
  const known = await withParsers(() =>
    new Map(schemas.map((each) => {
      const { schema } = each;
      return [keyOf(each), schema && { ...schema, parsed: parsedOf(schema) }];
    }))
  );
  const needed = new Map<string, SchemaNeed>();
  const decode: DecodeBySchema = ({ mark, data }, _, isKey) => {
    const need = { mark, isKey };
    const schema = known.get(keyOf(need));
    if (schema === undefined && known.size + needed.size < NEEDS_MAX) needed.set(keyOf(need), need);
    const rendered = schema ? renderData(schema.parsed, data, { logicalTypes: true }) : null;
    if (!schema || rendered === null) return null;
    const { id, type, subject, isAmbiguous } = schema;
    return { ...rendered, id, type, subject, isAmbiguous };
  };
  return { decode, needed };
}

const GUID_HEADERS = [true, false].map((isKey) =>
  new ByteSearch(new TextEncoder().encode(headerOfGuid(isKey)))
);
const cursor = new RecordCursor();

/** Whether there may be a record that was written with a schema: its text is not what the bytes are. */
export function mayBeMarked(data: Uint8Array, batch: BatchView): boolean {
  cursor.reset(data, 0, data.length, batch.recordCount);
  let hasHeaders = false;
  while (cursor.next()) {
    if (cursor.valueLength >= PREFIX_BYTES && data[cursor.valueStart] === 0) return true;
    if (cursor.keyLength >= PREFIX_BYTES && data[cursor.keyStart] === 0) return true;
    hasHeaders ||= cursor.headerCount > 0;
  }
  return hasHeaders && GUID_HEADERS.some((header) => header.isIn(data));
}
