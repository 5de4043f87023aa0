/** Serializes and deserializes keys and values with schemas from the registry. */
import { LRUCache } from "lru-cache";
import type { Call } from "../http/call.ts";
import { badRequest, HttpError, unprocessable } from "../http/errors.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import type { Caller, ServiceHost } from "../../host.ts";
import type { Record as KafkaRecord } from "../../../protocol/records/read.ts";
import type {
  EncodeOptions,
  PayloadWithHeader,
  RegisteredSchema,
  Serdes,
} from "../../registry/serdes.ts";
import type { SchemaType } from "../../registry/schemas/parsed_schema.ts";

interface Named {
  readonly name?: unknown;
  readonly namespace?: unknown;
  readonly title?: unknown;
}

/** The proxy's names for the registry's schema types. */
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

/** The cache size for schemas that requests specify inline. */
const INLINE_SCHEMAS_MAX = 100;

/**
 * How long a resolved schema stays cached, and so the delay before a new version is used. Resolving
 * and authorizing a schema takes ten times as long as producing a record.
 */
const CACHE_TTL_MS = 1_000;

/** The subject name strategy, which applies if the request specifies no subject. */
export type Strategy = "TOPIC_NAME" | "RECORD_NAME" | "TOPIC_RECORD_NAME";

/**
 * Selects a schema by ID, by subject and version, or by its text. The default is the subject's
 * latest version.
 */
export interface SchemaRequest {
  readonly isKey: boolean;
  readonly subject?: string;
  readonly strategy?: Strategy;
  readonly id?: number;
  readonly version?: number;
  readonly type?: SchemaType;
  readonly text?: string;
}

interface CacheEntry {
  readonly request: SchemaRequest;
  readonly schema: RegisteredSchema;
  readonly expiresMs: number;
}

const REQUEST_FIELDS = [
  "id",
  "version",
  "subject",
  "strategy",
  "type",
  "text",
] as const satisfies readonly (keyof SchemaRequest)[];

/** Loads the registry modules that serialization needs. */
async function loadSerializer(serviceHost: ServiceHost) {
  const { SchemaDataError } = await import("../../registry/schemas/parsed_schema.ts");
  return { serdes: await serdesOf(serviceHost), SchemaDataError };
}

function serializationError(reason: string): HttpError {
  return unprocessable(`Error serializing message. ${reason}`, 42207);
}

/** Loads the registry lazily, for the first record that needs it. */
async function serdesOf(serviceHost: ServiceHost): Promise<Serdes> {
  const { sharedSerdes } = await import("../../registry/serdes.ts");
  return sharedSerdes(serviceHost);
}

export class RecordSchemas {
  private readonly inlineSchemas = new LRUCache<string, RegisteredSchema>({
    max: INLINE_SCHEMAS_MAX,
  });
  /** The last resolved schema for keys (true) and for values (false). */
  private readonly lastResolved = new Map<boolean, CacheEntry>();
  private serializer: Awaited<ReturnType<typeof loadSerializer>> | null = null;

  constructor(
    private readonly serviceHost: ServiceHost,
    private readonly caller: Caller,
    private readonly topic: string,
  ) {}

  static of(
    { serviceHost, httpContext: { caller } }: Call,
    topic: string,
  ): RecordSchemas {
    return new RecordSchemas(serviceHost, caller, topic);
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

  /** Authorizes and runs a registry call. Its errors are prefixed with `context`. */
  private async callRegistry<T>(
    permission: "Read" | "Write",
    context: string,
    run: () => Promise<T>,
  ): Promise<T> {
    const [{ RegistryError }, { requirePermission }] = await Promise.all([
      import("../../registry/core/errors.ts"),
      import("../../registry/http/authorization.ts"),
    ]);
    try {
      await requirePermission(this.serviceHost, this.caller, permission);
      return await run();
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      if (error.status === 403) throw new HttpError(403, 40301, error.message);
      throw serializationError(`${context}\n${error.message}`);
    }
  }

  /** Returns the cached schema if the request equals the last one and the entry has not expired. */
  cached(request: SchemaRequest): RegisteredSchema | null {
    const lastResolved = this.lastResolved.get(request.isKey);
    if (
      lastResolved === undefined || this.serviceHost.clock.monotonic() >= lastResolved.expiresMs
    ) {
      return null;
    }
    return REQUEST_FIELDS.every((name) => lastResolved.request[name] === request[name])
      ? lastResolved.schema
      : null;
  }

  /** Throws an `HttpError` if the schema does not exist. */
  async resolve(request: SchemaRequest): Promise<RegisteredSchema> {
    const schema = await this.find(request);
    const expiresMs = this.serviceHost.clock.monotonic() + CACHE_TTL_MS;
    this.lastResolved.set(request.isKey, { request, schema, expiresMs });
    return schema;
  }

  private async find(request: SchemaRequest): Promise<RegisteredSchema> {
    const { id, text, version } = request;
    const serdes = await serdesOf(this.serviceHost);
    if (text !== undefined) return await this.findOrRegister(serdes, request, text);
    if (id !== undefined) return await this.findById(serdes, request, id);
    const subject = this.subjectOf(request, null);
    if (version === undefined) {
      const context = `Error when fetching latest schema version. subject = ${subject}`;
      return await this.callRegistry(
        "Read",
        context,
        () => serdes.resolve({ subject, version: -1 }),
      );
    }
    const context = `Schema does not exist for subject: ${subject}, version: ${version}`;
    try {
      return await this.callRegistry("Read", context, () => serdes.resolve({ subject, version }));
    } catch (error) {
      if (error instanceof HttpError && error.status === 422) throw badRequest(context);
      throw error;
    }
  }

  private async findById(
    serdes: Serdes,
    request: SchemaRequest,
    id: number,
  ): Promise<RegisteredSchema> {
    const context = `Error when fetching schema by id. schemaId = ${id}`;
    const schema = await this.callRegistry("Read", context, () => serdes.resolve({ id }));
    const subject = this.subjectOf(request, recordName(schema));
    const inSubject = subject === schema.subject ? schema : await serdes.schemaById(id, subject);
    if (inSubject?.subject === subject) return inSubject;
    throw serializationError(
      `Error when fetching schema version. subject = ${subject}, schema = ${schema.text}`,
    );
  }

  /** Registers an inline schema, unless the subject already has it. */
  private async findOrRegister(
    serdes: Serdes,
    request: SchemaRequest,
    text: string,
  ): Promise<RegisteredSchema> {
    const { type = "AVRO" } = request;
    const subject = this.subjectOf(request, recordName({ type, text }));
    const key = JSON.stringify([subject, type, text]);
    const cached = this.inlineSchemas.get(key);
    if (cached !== undefined) return cached;
    const format = TYPE_NAMES[type];
    const { RegistryError, invalidSchema } = await import("../../registry/core/errors.ts");
    const context =
      `Error when registering schema. format = ${format}, subject = ${subject}, schema = ${text}`;
    const schema = await this.callRegistry("Write", context, async () => {
      try {
        return await serdes.resolve({ subject, type, text }, this.serviceHost.auditOf(this.caller));
      } catch (error) {
        if (!(error instanceof RegistryError && error.code === invalidSchema("").code)) throw error;
        throw unprocessable(
          `Invalid schema: Error when parsing raw schema. format = ${format}, schema = ${text}`,
          42205,
        );
      }
    });
    this.inlineSchemas.set(key, schema);
    return schema;
  }

  /** Serializes data with a schema. Throws an `HttpError` if the data does not match it. */
  encode(schema: RegisteredSchema, data: unknown): Uint8Array | Promise<Uint8Array> {
    return this.encoding(data, (serdes, json) => serdes.encode(schema, json, ENCODE_OPTIONS));
  }

  /** Like `encode`, with the schema's GUID in a header instead of the schema ID prefix. */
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
    if (this.serializer === null) {
      return loadSerializer(this.serviceHost).then((serializer) => {
        this.serializer = serializer;
        return this.encoding(data, encode);
      });
    }
    const { serdes, SchemaDataError } = this.serializer;
    try {
      return encode(serdes, JSON.stringify(data ?? null));
    } catch (error) {
      if (error instanceof SchemaDataError) throw badRequest(error.message);
      throw error;
    }
  }
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Deserializes a key or value. Throws an `HttpError` if no registered schema can decode it. */
export async function decodeData(
  serviceHost: ServiceHost,
  topic: string,
  record: KafkaRecord,
  part: "key" | "value",
): Promise<unknown> {
  const bytes = record[part];
  if (bytes === null) return null;
  const headers = record.headers.map(([name, value]) => [decoder.decode(name), value] as const);
  const serdes = await serdesOf(serviceHost);
  const decoded = await serdes.decodeOrExplain(bytes, topic, part === "key", headers);
  if ("json" in decoded) return parseExactJson(decoded.json);
  throw new HttpError(
    408,
    40801,
    `The ${part} at offset ${record.offset} of topic ${topic} ${decoded.problem}`,
  );
}

function parseNamedSchema(text: string): Named {
  try {
    return parsePlainJson(text) ?? {};
  } catch {
    return {}; // The registry reports the syntax error.
  }
}

function avroName({ name, namespace }: Named): string | null {
  if (typeof name !== "string") return null;
  return typeof namespace === "string" && namespace !== "" && !name.includes(".")
    ? `${namespace}.${name}`
    : name;
}

/** Returns the fully qualified name of the first Protobuf message. */
function messageName(text: string): string | null {
  const code = text.replace(/\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g, "");
  const message = /(?:^|[;}\s])message\s+(\w+)/.exec(code)?.[1];
  const scope = /(?:^|[;\s])package\s+([\w.]+)\s*;/.exec(code)?.[1];
  return message === undefined ? null : scope === undefined ? message : `${scope}.${message}`;
}

/**
 * Extracts a schema's record name, for the subject name strategies that use it. Returns null if the
 * schema has no name.
 */
function recordName(
  { type, text }: { readonly type: SchemaType; readonly text: string },
): string | null {
  if (type === "PROTOBUF") return messageName(text);
  const schema = parseNamedSchema(text);
  if (type === "AVRO") return avroName(schema);
  return typeof schema.title === "string" ? schema.title : null;
}
