/** Writes records in the schema registry's wire format: a zero byte, the schema ID in 4 bytes, and the value. */
import { LRUCache } from "lru-cache";
import type { RegisteredSchema } from "../../../client/schema_registry/registry_client.ts";
import {
  PREFIX_BYTES,
  type SchemaId,
  schemaIdPrefix,
} from "../../../client/schema_registry/wire_format.ts";
import type { AvroType } from "../../../lib/avro/types.ts";
import { mismatch } from "../../data/check_value.ts";
import {
  DataError,
  FatalError,
  IncompatibleSchemaError,
  SchemaRejectedError,
} from "../../data/errors.ts";
import type { Schema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import type { Awaitable, SchemaRegistry } from "../../plugins/plugin.ts";
import { Output } from "../output.ts";
import type { ValueWriter } from "../value_writer.ts";
import { Input } from "./avro_binary.ts";
import { type AvroConfig, subjectOf } from "./avro_config.ts";
import { type AvroEncoder, compileAvro } from "./avro_encoder.ts";
import { formatAvroSchema, parseAvroSchema } from "./avro_text.ts";
import { compileWriter } from "./avro_writer.ts";
import { incompatibleSchema } from "./schema_rejection.ts";

export const CACHED_SCHEMAS_MAX = 1_000;
const CACHE_CHARACTERS_MAX = 8 * 1024 * 1024;

type RecordWriter = (value: Value) => Uint8Array;

const output = new Output();

/** Throws `DataError`. */
export function typeOf({ id, type, schema, references }: RegisteredSchema<SchemaId>): AvroType {
  if (type === "AVRO") return parseAvroSchema(schema, references);
  throw new DataError(`AvroConverter cannot use schema ${id}, because its type is ${type}`);
}

function recordWriter(id: number, type: AvroType, write: ValueWriter): RecordWriter {
  const header = schemaIdPrefix(id);
  const encode = (value: Value) => {
    output.start();
    output.raw(header);
    write(output, value);
    return output.finish();
  };
  if (type.kind !== "bytes") return encode;
  // The wire format omits the length of top-level bytes, so the header moves up over it.
  return (value) => {
    const record = encode(value);
    const length = new Input(record, PREFIX_BYTES).int();
    const shortened = record.subarray(record.length - length - PREFIX_BYTES);
    shortened.set(header);
    return shortened;
  };
}

/** An error that precedes the writing of the value applies to every record with the schema. */
function rejectSchema(error: unknown): never {
  if (!(error instanceof DataError) || error instanceof SchemaRejectedError) throw error;
  throw new SchemaRejectedError(error.message, "Correct the converter's config or the subject.");
}

export class AvroSerializer {
  private readonly encoders = new WeakMap<object, AvroEncoder>();
  private readonly writersByTopic = new WeakMap<AvroEncoder, Map<string, RecordWriter>>();
  /** By subject and schema text, so that a new object for an equal schema costs no request. */
  private readonly ids = new LRUCache<string, number>({
    maxSize: CACHE_CHARACTERS_MAX,
    sizeCalculation: (_, key) => key.length,
  });
  private readonly pinned = new LRUCache<string, RegisteredSchema>({ max: CACHED_SCHEMAS_MAX });

  constructor(
    private readonly config: AvroConfig,
    private readonly part: "key" | "value",
    private readonly registry: SchemaRegistry,
  ) {}

  encode(topic: string, schema: Schema | null, value: Value): Awaitable<Uint8Array | null> {
    if (value === null) {
      if (schema === null || schema.optional) return null;
      throw mismatch(schema, null, null);
    }
    let encoder = this.encoders.get(schema ?? this);
    if (encoder === undefined) {
      try {
        encoder = compileAvro(schema, this.config);
      } catch (error) {
        rejectSchema(error);
      }
      this.encoders.set(schema ?? this, encoder);
      this.writersByTopic.set(encoder, new Map());
    }
    const writers = this.writersByTopic.get(encoder)!;
    const write = writers.get(topic);
    if (write !== undefined) return write(value);
    return this.resolve(topic, schema, encoder).then((write) => {
      if (writers.size >= CACHED_SCHEMAS_MAX) writers.clear();
      writers.set(topic, write);
      return write(value);
    }, rejectSchema);
  }

  private async resolve(
    topic: string,
    schema: Schema | null,
    encoder: AvroEncoder,
  ): Promise<RecordWriter> {
    const { config, part } = this;
    const subject = subjectOf(config, part, topic, encoder.type);
    if (subject === null) {
      throw new DataError(
        `${part}.subject.name.strategy requires a ${part} that is a required struct`,
      );
    }
    const hasId = config["use.schema.id"] >= 0;
    if (config["auto.register.schemas"] || !hasId && !config["use.latest.version"]) {
      const id = await this.idOf(subject, encoder.schemaText).catch(async (error) => {
        if (!(error instanceof IncompatibleSchemaError)) {
          throw this.withNameAdvice(error, schema, encoder);
        }
        const latest = await this.registry.latest(subject);
        const previous = latest?.type === "AVRO" ? typeOf(latest) : null;
        const isExternal = Boolean(config["schema.registry.url"]?.length);
        throw incompatibleSchema({ subject, previous, next: encoder.type, isExternal }, error);
      });
      return recordWriter(id, encoder.type, encoder.write);
    }
    const registered = await this.pinnedSchema(subject);
    const type = typeOf(registered);
    if (schema === null) {
      if (formatAvroSchema(type) === encoder.schemaText) {
        return recordWriter(registered.id, type, encoder.write);
      }
      throw new DataError(`cannot write a ${part} without a schema as schema ${registered.id}`);
    }
    const isLenient = !config[hasId ? "id.compatibility.strict" : "latest.compatibility.strict"];
    return recordWriter(registered.id, type, compileWriter(schema, type, { ...config, isLenient }));
  }

  /** A registry may reject names that Java accepts, such as the namespace of the topic prefix `my-db`. */
  private withNameAdvice(error: unknown, schema: Schema | null, encoder: AvroEncoder): unknown {
    if (!(error instanceof DataError)) return error;
    const scrubbed = compileAvro(schema, { ...this.config, "scrub.invalid.names": true });
    if (scrubbed.schemaText === encoder.schemaText) return error;
    const key = `${this.part}.converter.scrub.invalid.names`;
    return new DataError(
      `${error.message}. To replace invalid characters in names, set ${key}=true.`,
    );
  }

  private async idOf(subject: string, text: string): Promise<number> {
    const key = `${subject}\n${text}`;
    const method = this.config["auto.register.schemas"] ? "register" : "find";
    const id = this.ids.get(key) ??
      await this.registry[method](subject, text, this.config["normalize.schemas"]);
    if (id === null) {
      throw new DataError(
        `the subject ${subject} does not have the record's schema. Register it, or set ` +
          "auto.register.schemas or use.latest.version to true.",
      );
    }
    this.ids.set(key, id);
    return id;
  }

  private async pinnedSchema(subject: string): Promise<RegisteredSchema> {
    const id = this.config["use.schema.id"];
    const registered = this.pinned.get(subject) ??
      await (id >= 0 ? this.registry.byId(id) : this.registry.latest(subject));
    if (registered === null) {
      const missing = id >= 0 ? `schema ${id}` : `subject ${subject}`;
      throw new DataError(`${missing} not found in the schema registry. Register it first.`);
    }
    if (registered.requiresEncryption) {
      throw new FatalError(
        `Schema ${registered.id} has an encryption rule, which Takhin cannot apply. Run the ` +
          "connector on the Java runtime, or remove the rule.",
      );
    }
    this.pinned.set(subject, registered);
    return registered;
  }
}
