/** Debezium's ExtractNewRecordState, which replaces a change event with the row that it contains. */
import { LRUCache } from "lru-cache";
import { DataError } from "../../data/errors.ts";
import type { ConnectRecord, Header } from "../../data/record.ts";
import {
  type Field,
  fieldIndex,
  OPTIONAL_STRING,
  type Schema,
  STRING,
  type StructSchema,
} from "../../data/schema.ts";
import { hasSnapshotStart, RETAIN_ROWS } from "../../data/snapshot_start.ts";
import type { Struct, Value } from "../../data/value.ts";
import { transformation } from "../definition.ts";
import {
  checkedStruct,
  fieldValue,
  fieldValues,
  inheritedMetadata,
  perSchema,
  project,
  type Projection,
  projection,
  requireField,
  requireStruct,
  requireStructSchema,
  structSchema,
} from "../structs.ts";
import { isBlank, isChangeEvent, schemaOfField, typedField } from "./envelope.ts";
import {
  type DeleteHandling,
  deleteHandling,
  type FieldReference,
  NEW_RECORD_STATE_CONFIG,
  type NewRecordStateSettings,
} from "./new_record_state_config.ts";

const PURPOSE = "extracting the row of a change event";
const DELETED_FIELD: Field = { name: "__deleted", schema: OPTIONAL_STRING };

/** The maximum number of cached sets of dropped fields, per schema. */
const CACHED_PROJECTIONS_MAX = 64;

interface Addition extends Field {
  read(envelope: Struct): Value;
}

/** A field that its parent lacks is looked up in the envelope, and omitted if that lacks it too. */
function resolve(envelope: StructSchema, reference: FieldReference, prefix: string): Addition[] {
  const parentIndex = reference.parent === null ? -1 : requireField(envelope, reference.parent);
  const parent = requireStructSchema(envelope.fields[parentIndex]?.schema ?? envelope, PURPOSE);
  const owner = fieldIndex(parent, reference.field) >= 0 ? parent : envelope;
  const index = fieldIndex(owner, reference.field);
  if (index < 0) return [];
  const { defaultValue: _, ...schema } = owner.fields[index].schema;
  const read = (event: Struct): Value => {
    const struct = parentIndex < 0 ? event : event.values[parentIndex] as Struct | null;
    return struct === null ? null : (owner === parent ? struct : event).values[index];
  };
  return [{ name: prefix + reference.alias, schema: { ...schema, optional: true }, read }];
}

/** The work that depends only on the schema of the envelope. */
interface Plan {
  readonly fields: readonly Addition[];
  readonly headers: readonly Addition[];
  outputOf(row: StructSchema): StructSchema;
}

class RowExtractor {
  readonly #planOf = perSchema((envelope: StructSchema) => this.#plan(envelope));
  readonly #projectionsOf = perSchema(
    (_: StructSchema) => new LRUCache<string, Projection>({ max: CACHED_PROJECTIONS_MAX }),
  );
  readonly #markedOf = perSchema((row: StructSchema) =>
    structSchema([...row.fields, DELETED_FIELD], inheritedMetadata(row))
  );
  readonly #tombstoneHeaders: readonly Header[];
  #lastDelete: { readonly record: ConnectRecord; readonly added: readonly Header[] } | null = null;

  constructor(
    private readonly settings: NewRecordStateSettings,
    private readonly handling: DeleteHandling,
  ) {
    this.#tombstoneHeaders = settings["add.headers"].filter(({ field }) => field === "op")
      .map(({ alias }) => ({
        key: settings["add.headers.prefix"] + alias,
        schema: STRING,
        value: "d",
      }));
  }

  #plan(envelope: StructSchema): Plan {
    const additions = (name: "add.fields" | "add.headers") =>
      this.settings[name].flatMap((each) =>
        resolve(envelope, each, this.settings[`${name}.prefix`])
      );
    const fields = additions("add.fields");
    const added = fields.map(({ name, schema }) => ({ name, schema }));
    return {
      fields,
      headers: additions("add.headers"),
      outputOf: perSchema((row: StructSchema) =>
        structSchema([...row.fields, ...added], inheritedMetadata(row))
      ),
    };
  }

  apply(record: ConnectRecord): ConnectRecord | null {
    if (record.value === null) return this.#tombstone(record);
    if (!isChangeEvent(record)) return record;
    const event = requireStruct(record.value, PURPOSE);
    const after = fieldValue(event, requireField(event.schema, "after"), true);
    const image = after ?? fieldValue(event, requireField(event.schema, "before"), true);
    if (image === null) return this.#truncate(record);
    if (after === null && this.handling.deletes === "drop") return null;
    const row = requireStruct(image, PURPOSE);
    const plan = this.#planOf(event.schema);
    const topic = this.#topic(row) ?? record.topic;
    const added: Header[] = plan.headers.map(({ name, schema, read }) => (
      { key: name, schema, value: read(event) }
    ));
    if (!this.#hasTombstones && hasSnapshotStart(record)) added.push(RETAIN_ROWS);
    const headers = added.length === 0 ? record.headers : [...record.headers, ...added];
    if (after === null) this.#lastDelete = { record, added };
    const withValue = (valueSchema: Schema | null, value: Value): ConnectRecord => (
      { ...record, topic, headers, valueSchema, value }
    );
    if (after !== null) {
      const value = addFields(this.#marked(row, false), event, plan);
      return this.#dropFields(withValue(value.schema, value));
    }
    if (this.handling.deletes !== "rewrite") {
      const schema = this.handling.deletes === "null" ? schemaOfField(event, "after") : null;
      return this.#dropFields(withValue(schema, null));
    }
    // For a delete, Debezium drops fields before it adds any.
    const marked = this.#marked(row, true);
    const dropped = this.#dropFields(withValue(marked.schema, marked));
    const value = addFields(dropped.value as Struct, event, plan);
    return { ...dropped, valueSchema: value.schema, value };
  }

  /**
   * In Debezium, a delete event and its tombstone share one mutable list of headers. The tombstone
   * therefore also gets the headers of the event, unless an earlier transform has copied the event.
   */
  #tombstone(record: ConnectRecord): ConnectRecord | null {
    if (!this.handling.keepsTombstones) return null;
    const last = this.#lastDelete;
    const shared = last !== null && last.record === record.deleteEvent ? last.added : [];
    return { ...record, headers: [...record.headers, ...shared, ...this.#tombstoneHeaders] };
  }

  /** A truncate event has no row. A snapshot without rows becomes a tombstone, so that sinks still see it. */
  #truncate(record: ConnectRecord): ConnectRecord | null {
    // The pipeline of a table without a key may reject tombstones, as `ValueToKey` and the S3 sink do.
    if (record.key === null || !hasSnapshotStart(record)) return null;
    return this.#hasTombstones ? { ...record, valueSchema: null, value: null } : null;
  }

  get #hasTombstones(): boolean {
    const { deletes, keepsTombstones } = this.handling;
    return keepsTombstones || deletes === "null" || deletes === "tombstone";
  }

  #topic(row: Struct): string | null {
    const field = this.settings["route.by.field"];
    const topic = field === "" ? null : typedField(row, field, "string");
    return isBlank(topic) ? null : topic;
  }

  #marked(row: Struct, isDeleted: boolean): Struct {
    if (this.handling.deletes !== "rewrite") return row;
    const values = fieldValues(row, this.settings["replace.null.with.default"]);
    values.push(String(isDeleted));
    return checkedStruct(this.#markedOf(row.schema), values);
  }

  #dropFields(record: ConnectRecord): ConnectRecord {
    const header = this.settings["drop.fields.header.name"];
    if (!header) return record;
    const names = record.headers.find(({ key }) => key === header)?.value ?? [];
    if (!Array.isArray(names)) throw new DataError(`Header ${header} is not a list of field names`);
    if (names.length === 0) return record;
    const key = this.settings["drop.fields.from.key"] ? this.#without(record.key, names) : null;
    const value = this.#without(record.value, names);
    return {
      ...record,
      ...(key !== null && { keySchema: key.schema, key }),
      ...(value !== null && { valueSchema: value.schema, value }),
    };
  }

  /** Returns null if nothing changes. */
  #without(value: Value, names: readonly Value[]): Struct | null {
    if (value === null) return null;
    const struct = requireStruct(value, "dropping fields");
    const onlyOptional = this.settings["drop.fields.keep.schema.compatible"];
    const dropped = struct.schema.fields
      .filter(({ name, schema }) => names.includes(name) && (schema.optional || !onlyOptional))
      .map(({ name }) => name);
    if (dropped.length === 0 && onlyOptional) return null;
    const projections = this.#projectionsOf(struct.schema);
    const id = JSON.stringify(dropped);
    let rest = projections.get(id);
    if (rest === undefined) {
      rest = projection(struct.schema, (name) => dropped.includes(name) ? null : name);
      projections.set(id, rest);
    }
    return project(struct, rest, true);
  }
}

function addFields(row: Struct, event: Struct, plan: Plan): Struct {
  const values = plan.fields.length === 0
    ? row.values
    : [...row.values, ...plan.fields.map(({ read }) => read(event))];
  return checkedStruct(plan.outputOf(row.schema), values);
}

export const extractNewRecordState = transformation(
  NEW_RECORD_STATE_CONFIG,
  (settings, { logger }) => {
    const extractor = new RowExtractor(settings, deleteHandling(settings, logger));
    return (record) => extractor.apply(record);
  },
);
