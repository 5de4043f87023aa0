/** `consume --schema`: decodes keys and values with the registry's schemas. */
import type { CompactRecord, SchemaRendering } from "../../client/record_files/write_compact.ts";
import { readSchemaMark } from "../../client/schema_registry/wire_format.ts";
import { renderData } from "../../services/registry/schemas/payload.ts";
import type { Serdes } from "../../services/registry/serdes.ts";

const decoder = new TextDecoder();

/** Data that was not written with a registered schema stays undecoded. */
export function recordDecoder(
  serdes: Serdes,
  topic: string,
): (record: CompactRecord) => Promise<CompactRecord> {
  const decode = async (record: CompactRecord, isKey: boolean): Promise<SchemaRendering | null> => {
    const bytes = isKey ? record.key : record.value;
    const headers = record.headers.map(([name, value]) => [decoder.decode(name), value] as const);
    const marked = bytes && readSchemaMark(bytes, isKey, headers);
    if (marked === null) return null;
    const schema = await serdes.schemaOf(marked.mark, topic, isKey);
    const rendered = schema && renderData(schema.parsed, marked.data, { logicalTypes: true });
    return schema && rendered && { ...rendered, id: schema.id };
  };
  return async (record) => ({
    ...record,
    decodedKey: await decode(record, true),
    decodedValue: await decode(record, false),
  });
}
