/** `consume --schema`: decodes keys and values with the registry's schemas. */
import type { CompactRecord, SchemaRendering } from "../../client/record_files/write_compact.ts";
import { readSchemaMark } from "../../client/schema_registry/wire_format.ts";
import { schemaFingerprint } from "../../services/registry/schemas/fingerprint.ts";
import { renderData } from "../../services/registry/schemas/payload.ts";
import type { RegisteredSchema, Serdes } from "../../services/registry/serdes.ts";

const decoder = new TextDecoder();

/** Data that was not written with a registered schema stays undecoded. */
export function recordDecoder(
  serdes: Serdes,
  topic: string,
): (record: CompactRecord) => Promise<CompactRecord> {
  // Only registered schemas are added, so the registry bounds its size.
  const fingerprints = new Map<string, string>();
  const fingerprintOf = async (schema: RegisteredSchema): Promise<string> => {
    const { id, type, guid } = schema;
    const key = `${id} ${guid}`;
    if (!fingerprints.has(key)) {
      fingerprints.set(key, schemaFingerprint(id, type, await serdes.sourceOf(schema)));
    }
    return fingerprints.get(key)!;
  };
  const decode = async (record: CompactRecord, isKey: boolean): Promise<SchemaRendering | null> => {
    const bytes = isKey ? record.key : record.value;
    const headers = record.headers.map(([name, value]) => [decoder.decode(name), value] as const);
    const marked = bytes && readSchemaMark(bytes, isKey, headers);
    if (marked === null) return null;
    const schema = await serdes.schemaOf(marked.mark, topic, isKey);
    const rendered = schema && renderData(schema.parsed, marked.data, { logicalTypes: true });
    if (schema === null || rendered === null) return null;
    return { ...rendered, id: schema.id, fingerprint: await fingerprintOf(schema) };
  };
  return async (record) => ({
    ...record,
    decodedKey: await decode(record, true),
    decodedValue: await decode(record, false),
  });
}
