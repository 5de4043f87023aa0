/** Keys and values that are written and read by schemas of the registry. */
import { LRUCache } from "lru-cache";
import type { Call } from "../http/call.ts";
import { badRequest, HttpError, unprocessable } from "../http/errors.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import type { Caller, ServiceHost } from "../../host.ts";
import type { Record as KafkaRecord } from "../../../protocol/records/read.ts";
import type {
  EncodeOptions,
  PayloadWithHeader,
  RegisteredSchema,
  Serdes,
} from "../../registry/serdes.ts";
import type { SchemaType } from "../../registry/schemas/parsed_schema.ts";
import { recordName } from "./record_name.ts";

/** The registry's types as the proxy calls them. */
export const TYPE_NAMES: Readonly<Record<SchemaType, string>> = {
  AVRO: "AVRO",
  JSON: "JSONSCHEMA",
  PROTOBUF: "PROTOBUF",
};

export const SCHEMA_TYPES: Readonly<Record<string, SchemaType>> = {
  AVRO: "AVRO",
  JSONSCHEMA: "JSON",
  PROTOBUF: "PROTOBUF",
};

/** Confluent's proxy adds JSON Schema defaults, ignores unknown Avro fields, and takes logical types raw. */
const ENCODE_OPTIONS: EncodeOptions = { addDefaults: true, lenient: true };

/** So many schemas are remembered that came with records as a text. */
const TEXTS_MAX = 100;

/**
 * A schema that was found counts for so long, in milliseconds: looking it up, and whether it may be used, takes ten
 * times as long as to write a record. A new version is used that much later.
 */
const FOUND_MS = 1_000;

/** How the subject of a schema is found that is not told. */
export type Strategy = "TOPIC_NAME" | "RECORD_NAME" | "TOPIC_RECORD_NAME";

/** A schema by its id, by a version of its subject, as a text, or else the subject's latest. */
export interface SchemaRequest {
  readonly isKey: boolean;
  readonly subject?: string;
  readonly strategy?: Strategy;
  readonly id?: number;
  readonly version?: number;
  readonly type?: SchemaType;
  readonly text?: string;
}

interface Found {
  readonly request: SchemaRequest;
  readonly schema: RegisteredSchema;
  readonly untilMs: number;
}

const REQUEST_FIELDS = [
  "id",
  "version",
  "subject",
  "strategy",
  "type",
  "text",
] as const satisfies readonly (keyof SchemaRequest)[];

/** The parts of the registry that records are written by. */
async function loadWriting(surface: ServiceHost) {
  const { SchemaDataError } = await import("../../registry/schemas/parsed_schema.ts");
  return { serdes: await serdesOf(surface), SchemaDataError };
}

function serializationError(why: string): HttpError {
  return unprocessable(`Error serializing message. ${why}`, 42207);
}

/** Loads the registry with the first record that needs it. */
async function serdesOf(surface: ServiceHost): Promise<Serdes> {
  const { registryOf } = await import("../../registry/serdes.ts");
  return registryOf(surface);
}

export class RecordSchemas {
  private readonly texts = new LRUCache<string, RegisteredSchema>({ max: TEXTS_MAX });
  /** What was found last, for keys and for values. */
  private readonly found = new Map<boolean, Found>();
  private writing: Awaited<ReturnType<typeof loadWriting>> | null = null;

  constructor(
    private readonly surface: ServiceHost,
    private readonly asker: Caller,
    private readonly topic: string,
  ) {}

  static of({ surface, visit: { asker } }: Call, topic: string): RecordSchemas {
    return new RecordSchemas(surface, asker, topic);
  }

  private subjectOf(
    { subject, strategy = "TOPIC_NAME", isKey }: SchemaRequest,
    name: string | null,
  ) {
    if (subject !== undefined) return subject;
    if (strategy === "TOPIC_NAME") return `${this.topic}-${isKey ? "key" : "value"}`;
    if (name === null) {
      throw badRequest(
        `Cannot use schema_subject_strategy=${strategy} without schema_id or schema of a record.`,
      );
    }
    return strategy === "RECORD_NAME" ? name : `${this.topic}-${name}`;
  }

  /** Runs a request to the registry, whose errors are told as `what` failing. */
  private async asking<T>(
    right: "Read" | "Write",
    what: string,
    run: () => Promise<T>,
  ): Promise<T> {
    const [{ RegistryError }, { requireRight }] = await Promise.all([
      import("../../registry/core/errors.ts"),
      import("../../registry/http/rights.ts"),
    ]);
    try {
      await requireRight(this.surface, this.asker, right);
      return await run();
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      if (error.status === 403) throw new HttpError(403, 40301, error.message);
      throw serializationError(`${what}\n${error.message}`);
    }
  }

  /** The schema for a request like the last one, if that was a moment ago. */
  known(request: SchemaRequest): RegisteredSchema | null {
    const found = this.found.get(request.isKey);
    if (found === undefined || this.surface.clock.monotonic() >= found.untilMs) return null;
    return REQUEST_FIELDS.every((name) => found.request[name] === request[name])
      ? found.schema
      : null;
  }

  /** Throws an `HttpError` where there is no such schema. */
  async resolve(request: SchemaRequest): Promise<RegisteredSchema> {
    const schema = await this.find(request);
    const untilMs = this.surface.clock.monotonic() + FOUND_MS;
    this.found.set(request.isKey, { request, schema, untilMs });
    return schema;
  }

  private async find(request: SchemaRequest): Promise<RegisteredSchema> {
    const { id, text, version } = request;
    const serdes = await serdesOf(this.surface);
    if (text !== undefined) return await this.ofText(serdes, request, text);
    if (id !== undefined) return await this.ofId(serdes, request, id);
    const subject = this.subjectOf(request, null);
    if (version === undefined) {
      const what = `Error when fetching latest schema version. subject = ${subject}`;
      return await this.asking("Read", what, () => serdes.resolve({ subject, version: -1 }));
    }
    const what = `Schema does not exist for subject: ${subject}, version: ${version}`;
    try {
      return await this.asking("Read", what, () => serdes.resolve({ subject, version }));
    } catch (error) {
      if (error instanceof HttpError && error.status === 422) throw badRequest(what);
      throw error;
    }
  }

  private async ofId(
    serdes: Serdes,
    request: SchemaRequest,
    id: number,
  ): Promise<RegisteredSchema> {
    const what = `Error when fetching schema by id. schemaId = ${id}`;
    const schema = await this.asking("Read", what, () => serdes.resolve({ id }));
    const subject = this.subjectOf(request, recordName(schema));
    const own = subject === schema.subject ? schema : await serdes.schemaById(id, subject);
    if (own?.subject === subject) return own;
    throw serializationError(
      `Error when fetching schema version. subject = ${subject}, schema = ${schema.text}`,
    );
  }

  /** A text is registered, unless its subject has it. */
  private async ofText(
    serdes: Serdes,
    request: SchemaRequest,
    text: string,
  ): Promise<RegisteredSchema> {
    const { type = "AVRO" } = request;
    const subject = this.subjectOf(request, recordName({ type, text }));
    const key = JSON.stringify([subject, type, text]);
    const known = this.texts.get(key);
    if (known !== undefined) return known;
    const format = TYPE_NAMES[type];
    const { RegistryError, invalidSchema } = await import("../../registry/core/errors.ts");
    const what =
      `Error when registering schema. format = ${format}, subject = ${subject}, schema = ${text}`;
    const schema = await this.asking("Write", what, async () => {
      try {
        return await serdes.resolve({ subject, type, text }, this.surface.auditOf(this.asker));
      } catch (error) {
        if (!(error instanceof RegistryError && error.code === invalidSchema("").code)) throw error;
        throw unprocessable(
          `Invalid schema: Error when parsing raw schema. format = ${format}, schema = ${text}`,
          42205,
        );
      }
    });
    this.texts.set(key, schema);
    return schema;
  }

  /** The bytes of data by a schema. Throws an `HttpError` where they do not fit each other. */
  encode(schema: RegisteredSchema, data: unknown): Uint8Array | Promise<Uint8Array> {
    return this.encoding(data, (serdes, json) => serdes.encode(schema, json, ENCODE_OPTIONS));
  }

  /** Like `encode`, with the schema's GUID in a header instead of the prefix. */
  encodeWithHeader(
    schema: RegisteredSchema,
    data: unknown,
    isKey: boolean,
  ): PayloadWithHeader | Promise<PayloadWithHeader> {
    return this.encoding(
      data,
      (serdes, json) => serdes.encodeWithHeader(schema, json, isKey, ENCODE_OPTIONS),
    );
  }

  private encoding<T>(data: unknown, encode: (serdes: Serdes, json: string) => T): T | Promise<T> {
    if (this.writing === null) {
      return loadWriting(this.surface).then((writing) => {
        this.writing = writing;
        return this.encoding(data, encode);
      });
    }
    const { serdes, SchemaDataError } = this.writing;
    try {
      return encode(serdes, JSON.stringify(data ?? null));
    } catch (error) {
      if (error instanceof SchemaDataError) throw badRequest(error.message);
      throw error;
    }
  }
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** The data of a key or value. Throws an `HttpError` for what no schema of the registry has written. */
export async function decodeData(
  surface: ServiceHost,
  topic: string,
  record: KafkaRecord,
  part: "key" | "value",
): Promise<unknown> {
  const bytes = record[part];
  if (bytes === null) return null;
  const headers = record.headers.map(([name, value]) => [decoder.decode(name), value] as const);
  const serdes = await serdesOf(surface);
  const decoded = await serdes.decodeOrExplain(bytes, topic, part === "key", headers);
  if ("json" in decoded) return parseExactJson(decoded.json);
  throw new HttpError(
    408,
    40801,
    `The ${part} at offset ${record.offset} of topic ${topic} ${decoded.problem}`,
  );
}
