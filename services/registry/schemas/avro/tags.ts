/**
 * The `confluent:tags` of records and fields. A path is the record's full name, followed by
 * `.field` for a field.
 */
import {
  type Attributes,
  type AvroType,
  type Field,
  fullName,
  type RecordType,
} from "../../../../lib/avro/types.ts";
import { formatJson } from "../../../../lib/text/json_tree.ts";
import { InvalidSchemaError, type TaggedEntity } from "../parsed_schema.ts";

const TAGS = "confluent:tags";

function readTags(attributes: Attributes): string[] {
  const tags = attributes.get(TAGS);
  return Array.isArray(tags)
    ? tags.map((tag) => typeof tag === "string" ? tag : formatJson(tag))
    : [];
}

/** Returns each record once, outermost first. */
function collectRecords(type: AvroType, records = new Set<RecordType>()): Set<RecordType> {
  if (type.kind === "union") {
    for (const branch of type.branches) {
      collectRecords(branch, records);
    }
  } else if (type.kind === "array") collectRecords(type.items, records);
  else if (type.kind === "map") collectRecords(type.values, records);
  else if (type.kind === "record" && !records.has(type)) {
    records.add(type);
    for (const field of type.fields) collectRecords(field.type, records);
  }
  return records;
}

export function taggedEntities(root: AvroType): TaggedEntity[] {
  return [...collectRecords(root)].flatMap((record) => {
    const path = fullName(record);
    const entities: TaggedEntity[] = [
      { path, kind: "sr_record", tags: readTags(record.attributes) },
      ...record.fields.map((field) => ({
        path: `${path}.${field.name}`,
        kind: "sr_field" as const,
        tags: readTags(field.attributes),
      })),
    ];
    return entities.filter(({ tags }) => tags.length > 0);
  });
}

/** Adds and removes tags in place. Throws `InvalidSchemaError` if a path does not exist. */
export function changeTags(
  root: AvroType,
  toAdd: readonly TaggedEntity[],
  toRemove: readonly TaggedEntity[],
): void {
  const records = [...collectRecords(root)];
  const change = ({ path, kind }: TaggedEntity, edit: (tags: Set<string>) => void) => {
    const target = find(records, path.replace(/^\./, ""), kind);
    if (target === undefined) {
      throw new InvalidSchemaError(`No matching path '${path}' found in the schema`);
    }
    const tags = new Set(readTags(target.attributes));
    edit(tags);
    target.attributes.delete(TAGS);
    if (tags.size > 0) target.attributes.set(TAGS, [...tags]);
  };
  for (const entity of toAdd) change(entity, (tags) => entity.tags.forEach((tag) => tags.add(tag)));
  for (const entity of toRemove) {
    change(entity, (tags) => entity.tags.forEach((tag) => tags.delete(tag)));
  }
}

/** The path may omit the record's namespace. */
function find(
  records: readonly RecordType[],
  path: string,
  kind: TaggedEntity["kind"],
): RecordType | Field | undefined {
  const hasName = (record: RecordType, name: string) =>
    fullName(record) === name || record.name === name;
  if (kind === "sr_record") return records.find((record) => hasName(record, path));
  const dot = path.lastIndexOf(".");
  const record = records.find((each) => hasName(each, path.slice(0, Math.max(0, dot))));
  return record?.fields.find(({ name }) => name === path.slice(dot + 1));
}
