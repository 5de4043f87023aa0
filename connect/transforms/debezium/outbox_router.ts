/** Debezium's outbox EventRouter, which turns the inserts into an outbox table into events. */
import { LRUCache } from "lru-cache";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { DataError } from "../../data/errors.ts";
import type { ConnectRecord, Header, SchemaAndValue } from "../../data/record.ts";
import { fieldIndex, type Schema, type StructSchema } from "../../data/schema.ts";
import type { Struct, Value } from "../../data/value.ts";
import { compileRoute, transformation } from "../definition.ts";
import {
  checkedHeader,
  checkedStruct,
  fieldValue,
  perSchema,
  requireStruct,
  structSchema,
} from "../structs.ts";
import { isBlank, isChangeEvent, schemaOfField, typedField } from "./envelope.ts";
import { JsonExpander } from "./json_payload.ts";
import { type AdditionalField, OUTBOX_CONFIG, type OutboxSettings } from "./outbox_config.ts";

/** The maximum number of cached envelope schemas, per schema of the table and of the payload. */
const CACHED_ENVELOPES_MAX = 256;

const UNITS_PER_MILLISECOND: ReadonlyMap<string | undefined, bigint> = new Map([
  ["io.debezium.time.Timestamp", 1n],
  ["io.debezium.time.MicroTimestamp", 1000n],
  ["io.debezium.time.NanoTimestamp", 1_000_000n],
]);

interface Column {
  readonly schema: Schema;
  readonly value: Value;
}

/** Returns a column with its default. `configKey` is the key that names it. */
function columnOf(row: Struct, name: string, configKey: keyof OutboxSettings): Column {
  const index = fieldIndex(row.schema, name);
  if (index < 0) throw new DataError(`Unable to find field ${name} in event; check ${configKey}`);
  return { schema: row.schema.fields[index].schema, value: fieldValue(row, index, true) };
}

function additionalColumn(row: Struct, { column }: AdditionalField): Column {
  return columnOf(row, column, "table.fields.additional.placement");
}

function envelopeName({ name }: StructSchema, route: string): string {
  if (name === undefined) return route;
  const simpleName = name.lastIndexOf(".") + 1;
  return `${name.slice(0, simpleName)}${route}.${name.slice(simpleName)}`;
}

class OutboxRouter {
  readonly #route: (name: string) => string | null;
  readonly #expander: JsonExpander | null;
  readonly #hasEnvelope: boolean;
  readonly #additionalOf = perSchema((row: StructSchema) =>
    this.settings["table.fields.additional.placement"].filter(({ column }) =>
      this.settings["table.field.additional.missing"] === "error" || fieldIndex(row, column) >= 0
    )
  );
  readonly #envelopesOf = perSchema((_row: StructSchema) =>
    perSchema((_payload: Schema) =>
      new LRUCache<string, StructSchema>({ max: CACHED_ENVELOPES_MAX })
    )
  );

  constructor(private readonly settings: OutboxSettings, private readonly logger: LogOutput) {
    const replacement = "route.topic.replacement";
    this.#route = compileRoute(settings["route.topic.regex"], replacement, settings[replacement]);
    this.#expander = settings["table.expand.json.payload"] ? new JsonExpander(settings) : null;
    this.#hasEnvelope = settings["table.fields.additional.placement"]
      .some(({ placement }) => placement === "envelope");
  }

  apply(record: ConnectRecord): ConnectRecord | null {
    if (record.value === null) return null;
    if (!isChangeEvent(record)) return record;
    const event = requireStruct(record.value, "Detect Debezium Operation");
    const operation = typedField(event, "op", "string");
    if (operation === "u") this.#reportUpdate(record.topic);
    if (operation === "u" || operation === "d") return null;
    const row = requireStruct(event.get("after"), "Read Outbox Event");
    const route = typedField(row, this.settings["route.by.field"], "string");
    if (route === null) {
      throw new DataError(
        `Field ${this.settings["route.by.field"]} is null, so the event has no topic`,
      );
    }
    const key = this.#column(row, "table.field.event.key");
    const { schema, value } = this.#value(row, route);
    const partitions = this.#placed(row, "partition").map(({ column }) =>
      typedField(row, column, "int32")
    );
    return {
      ...record,
      topic: this.#route(route) ?? route,
      partition: partitions.at(-1) ?? null,
      keySchema: key.schema,
      key: key.value,
      valueSchema: schema,
      value,
      timestamp: this.#timestamp(event, row),
      headers: [...record.headers, ...this.#headers(row)],
    };
  }

  #reportUpdate(topic: string): void {
    const behavior = this.settings["table.op.invalid.behavior"];
    if (behavior === "fatal") {
      throw new DataError(
        `Unexpected update of the outbox table of topic ${topic}; only insert rows`,
      );
    }
    this.logger[behavior]("skipped an update of an outbox table", { topic });
  }

  #column(row: Struct, configKey: `table.field.event.${"id" | "key" | "payload"}`): Column {
    return columnOf(row, this.settings[configKey], configKey);
  }

  #placed(row: Struct, placement: AdditionalField["placement"]): AdditionalField[] {
    return this.#additionalOf(row.schema).filter((field) => field.placement === placement);
  }

  #headers(row: Struct): Header[] {
    const header = (key: string, { schema, value }: Column) => checkedHeader(key, schema, value);
    return [
      header("id", this.#column(row, "table.field.event.id")),
      ...this.#placed(row, "header").map((field) =>
        header(field.alias, additionalColumn(row, field))
      ),
    ];
  }

  #timestamp(event: Struct, row: Struct): number | null {
    const column = this.settings["table.field.event.timestamp"];
    const time = column === null ? null : typedField(row, column, "int64");
    if (column === null || time === null) {
      const eventTime = typedField(event, "ts_ms", "int64");
      return eventTime === null ? null : Number(eventTime);
    }
    const { name } = schemaOfField(row, column);
    const units = UNITS_PER_MILLISECOND.get(name);
    if (units === undefined) {
      throw new DataError(`Unsupported field type ${name ?? "INT64"} for event timestamp`);
    }
    const timeMs = Number(time / units);
    if (timeMs >= 0 && Number.isSafeInteger(timeMs)) return timeMs;
    throw new DataError(`Field ${column} is out of range for a record timestamp`);
  }

  #value(row: Struct, route: string): SchemaAndValue {
    const payload = this.#expanded(this.#column(row, "table.field.event.payload"));
    const value = this.#hasEnvelope ? this.#envelope(row, route, payload) : payload;
    const isTombstone = this.settings["route.tombstone.on.empty.payload"] && isBlank(payload.value);
    return isTombstone ? { schema: null, value: null } : value;
  }

  #expanded(payload: Column): Column {
    if (this.#expander === null || payload.value === null) return payload;
    try {
      const struct = this.#expander.expand(payload.value);
      return { schema: struct.schema, value: struct };
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      this.logger.warn("failed to expand an outbox payload, so it is passed on unchanged", {
        reason: error.message,
      });
      return payload;
    }
  }

  #envelope(row: Struct, route: string, payload: Column): Column {
    const versionColumn = this.settings["table.field.event.schema.version"];
    const version = versionColumn === null ? null : typedField(row, versionColumn, "int32");
    const columns = [
      { name: "payload", ...payload },
      ...this.#placed(row, "envelope")
        .map((field) => ({ name: field.alias, ...additionalColumn(row, field) })),
    ];
    const schemas = this.#envelopesOf(row.schema)(payload.schema);
    const id = `${version}:${route}`;
    let schema = schemas.get(id);
    if (schema === undefined) {
      schema = structSchema(columns.map(({ name, schema }) => ({ name, schema })), {
        optional: false,
        name: envelopeName(row.schema, route),
        ...(version !== null && { version }),
      });
      schemas.set(id, schema);
    }
    return { schema, value: checkedStruct(schema, columns.map(({ value }) => value)) };
  }
}

export const eventRouter = transformation(OUTBOX_CONFIG, (settings, { logger }) => {
  const router = new OutboxRouter(settings, logger);
  return (record) => router.apply(record);
});
