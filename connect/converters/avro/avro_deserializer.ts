/** Reads records in the schema registry's wire format. */
import { LRUCache } from "lru-cache";
import {
  schemaDataOf,
  type SchemaId,
  schemaIdOf,
} from "../../../client/schema_registry/wire_format.ts";
import type { AvroType } from "../../../lib/avro/types.ts";
import { isDecimalSchema, scaleOf } from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import type { SchemaAndValue } from "../../data/record.ts";
import type { Schema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import type { Awaitable, SchemaRegistry } from "../../plugins/plugin.ts";
import { Output } from "../output.ts";
import { Input, invalidData } from "./avro_binary.ts";
import { type AvroConfig, PREFIX_DESERIALIZER, subjectOf } from "./avro_config.ts";
import { compileReader } from "./avro_reader.ts";
import { ANYTHING_SCHEMA, readAnything } from "./avro_schemaless.ts";
import { CACHED_SCHEMAS_MAX, typeOf } from "./avro_serializer.ts";
import { formatAvroSchema } from "./avro_text.ts";
import { compileWriter } from "./avro_writer.ts";

interface RecordReader {
  readonly schema: Schema | null;
  readonly read: (input: Input) => Value;
}

const NULL: SchemaAndValue = { schema: null, value: null };
const output = new Output();

/** Top-level bytes have no length in the wire format. */
function unprefixedReader(schema: Schema): RecordReader {
  const read = (input: Input) => {
    const bytes = input.bytes(input.remaining);
    return isDecimalSchema(schema) ? Decimal.fromBytes(bytes, scaleOf(schema)) : bytes;
  };
  return { schema, read };
}

export class AvroDeserializer {
  /** By schema ID and topic, because the topic selects the subject. */
  private readonly readers = new LRUCache<string, RecordReader>({ max: CACHED_SCHEMAS_MAX });

  constructor(
    private readonly config: AvroConfig,
    private readonly part: "key" | "value",
    private readonly registry: SchemaRegistry,
  ) {}

  decode(topic: string, bytes: Uint8Array | null, header?: Uint8Array): Awaitable<SchemaAndValue> {
    if (bytes === null) return NULL;
    if (header && this.config[`${this.part}.schema.id.deserializer`] === PREFIX_DESERIALIZER) {
      header = undefined;
    }
    const id = schemaIdOf(bytes, header);
    if (id === null) {
      throw new DataError(
        `Unknown magic byte! The ${this.part} does not start with a zero byte and a schema ID. ` +
          `Set ${this.part}.converter to the converter for the format of topic ${topic}.`,
      );
    }
    const input = new Input(schemaDataOf(bytes, header), 0);
    const key = `${id} ${topic}`;
    const reader = this.readers.get(key);
    if (reader !== undefined) return this.read(reader, input);
    return this.resolve(topic, id).then((reader) => {
      this.readers.set(key, reader);
      return this.read(reader, input);
    });
  }

  private read({ schema, read }: RecordReader, input: Input): SchemaAndValue {
    const value = read(input);
    if (input.remaining > 0 && this.config["avro.fail.on.trailing.data"]) {
      throw invalidData(`${input.remaining} bytes follow the value`);
    }
    return { schema, value };
  }

  private async resolve(topic: string, id: SchemaId): Promise<RecordReader> {
    const { config, registry } = this;
    const registered = await registry.byId(id);
    if (registered === null) {
      throw new DataError(
        `schema ${id} not found. If the records were written with another registry, set ` +
          `${this.part}.converter.schema.registry.url.`,
      );
    }
    const type = typeOf(registered);
    if (formatAvroSchema(type) === ANYTHING_SCHEMA) return { schema: null, read: readAnything };
    const subject = subjectOf(config, this.part, topic, type);
    const version = subject === null ? null : await registry.versionOf(subject, id);
    const reader = compileReader(type, config, version);
    if (type.kind === "bytes") return unprefixedReader(reader.schema);
    if (!config["use.latest.version"] || subject === null) return reader;
    const latest = await registry.latest(subject);
    if (latest === null) throw new DataError(`subject ${subject} not found in the schema registry`);
    if (latest.id === id) return reader;
    const latestVersion = await registry.versionOf(subject, latest.id);
    // A GUID cannot be compared with the ID.
    if (version !== null && version === latestVersion) return reader;
    return this.projected(reader, typeOf(latest), latestVersion);
  }

  /** Resolves a value against another version by writing it as that version and reading it back. */
  private projected(
    { schema, read }: RecordReader,
    type: AvroType,
    version: number | null,
  ): RecordReader {
    const options = { ...this.config, "ignore.default.for.nullables": true, isLenient: true };
    const write = compileWriter(schema!, type, options);
    const target = compileReader(type, options, version);
    return {
      schema: target.schema,
      read(input) {
        output.start();
        write(output, read(input));
        return target.read(new Input(output.finish(), 0));
      },
    };
  }
}
