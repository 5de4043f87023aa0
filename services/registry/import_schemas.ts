/** Serializes the records of an import with the registry's schemas, and translates their schema IDs. */
import { LRUCache } from "lru-cache";
import type { ClusterClient } from "../../client/cluster.ts";
import { hasSchemaIds } from "../../client/record_files/import/topic_sample.ts";
import {
  GUID_PREFIX_BYTES,
  type MarkedPayload,
  PREFIX_BYTES,
  readSchemaMark,
  schemaIdHeader,
  schemaIdHeaderName,
  schemaIdPrefix,
} from "../../client/schema_registry/wire_format.ts";
import type { SchemaVerdict, SubjectNameStrategy } from "../host.ts";
import {
  type ImportSchemas,
  RejectedRecordError,
  SchemaMismatchError,
  type SchemaValidation,
  type SerializedRecord,
} from "../../client/record_files/import/types.ts";
import type { FileRecord, SchemaContent } from "../../client/record_files/types.ts";
import { concatenate } from "../../lib/bytes.ts";
import { RegistryError } from "./core/errors.ts";
import { validateSchemaUse } from "./core/schema_use.ts";
import type { Registry } from "./registry.ts";
import {
  AmbiguousDataError,
  type EncodeOptions,
  SchemaDataError,
} from "./schemas/parsed_schema.ts";
import { readsAsExported, SchemaMatcher } from "./schema_matcher.ts";
import { guidPrefix, type Header } from "./schemas/payload.ts";
import type { RegisteredSchema, Serdes } from "./serdes.ts";

/** Bounds each cache of lookups. */
const CACHED_MAX = 1_000;
/** Binary data can look like any number of schema IDs, so only this many are checked. */
const GUESSED_IDS_MAX = 100;
/** If the file names no Protobuf message, the JSON is tried against at most this many. */
const MESSAGES_TRIED_MAX = 64;

const READABLE: EncodeOptions = { logicalTypes: true, plainValues: true };

const EMPTY = new Uint8Array(0);

const encoder = new TextEncoder();
const lenient = new TextDecoder("utf-8", { ignoreBOM: true });
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The user's choices for keys or for values. */
export interface PartOptions {
  /** Serializes every key or value with this schema, whatever the file specifies. */
  readonly schema?: RegisteredSchema;
  /** The Protobuf message, if the file names none. */
  readonly message?: string;
  /** The name of the option that sets `message`, for error messages. */
  readonly messageOption: string;
  /** The name of the option that sets `schema`, if the caller has one. */
  readonly schemaOption?: string;
}

export interface RegistrySchemasOptions {
  /** The importing principal's client. */
  readonly cluster: ClusterClient;
  readonly registry: Registry;
  readonly serdes: Serdes;
  readonly topic: string;
  readonly key: PartOptions;
  readonly value: PartOptions;
  /** Identifies the user's chosen schema in a header instead of a schema ID prefix. */
  readonly idInHeader?: boolean;
}

type RecordHeader = SerializedRecord["headers"][number];

/** A key, a value or a header value that is being serialized. */
interface Part {
  readonly isKey: boolean;
  /** The topic from which it was exported. */
  readonly topic: string | undefined;
  /** The record's headers, in which the schema header is updated if necessary. */
  readonly headers: RecordHeader[];
  readonly warn: (message: string) => void;
}

const partName = (isKey: boolean) => isKey ? "key" : "value";

function decodeHeaderNames(headers: readonly RecordHeader[]): Header[] {
  return headers.map(([name, value]) => [lenient.decode(name), value]);
}

function schemaHeaderIndex(headers: readonly RecordHeader[], isKey: boolean): number {
  return headers.findLastIndex(([name]) => lenient.decode(name) === schemaIdHeaderName(isKey));
}

/** Returns the bytes with the schema's ID in their prefix, or changes it in their header. */
function withSchemaId(
  bytes: Uint8Array,
  { mark }: MarkedPayload,
  { id, guid }: RegisteredSchema,
  { isKey, headers }: Part,
): Uint8Array {
  if ("id" in mark ? mark.id === id : mark.guid === guid) return bytes;
  const replaced = (marked: Uint8Array) =>
    "id" in mark
      ? concatenate([schemaIdPrefix(id), marked.subarray(PREFIX_BYTES)])
      : concatenate([guidPrefix(guid), marked.subarray(GUID_PREFIX_BYTES)]);
  const header = schemaIdHeader(headers, isKey);
  if (header === undefined) return replaced(bytes);
  const at = schemaHeaderIndex(headers, isKey);
  headers[at] = [headers[at][0], replaced(header)];
  return bytes;
}

/** Returns the error instead of throwing it if the data does not match. */
function tryEncode<T>(encode: () => T): T | SchemaDataError {
  try {
    return encode();
  } catch (error) {
    if (error instanceof SchemaDataError) return error;
    throw error;
  }
}

/** Throws `SchemaDataError`. */
type Encode = (json: string, options: EncodeOptions) => Uint8Array;

/** Text that is not valid data is taken as a string without quotes, if the schema accepts one. */
function encodeText(
  { parsed }: RegisteredSchema,
  text: string,
  encode: Encode,
): Uint8Array | SchemaDataError {
  const payload = tryEncode(() => encode(text, READABLE));
  if (payload instanceof Uint8Array || payload instanceof AmbiguousDataError) return payload;
  // A JSON Schema without `type` accepts any string, so every invalid object would be stored as one.
  const isUntyped = () => tryEncode(() => parsed.fromJson("true")) instanceof Uint8Array;
  const isStructured = /^\s*[{[]/.test(text);
  if (isStructured && isUntyped()) return payload;
  // The string branch of an Avro union would also accept an invalid object, so only other text may select it.
  const options = { ...READABLE, plainValues: !isStructured };
  const quoted = tryEncode(() => encode(JSON.stringify(text), options));
  return quoted instanceof Uint8Array ? quoted : payload;
}

/** Older exports have Avro decimals as strings of raw bytes, and some of those look like quoted numbers. */
function encodeExported(
  { json, isEdited }: SchemaContent,
  encode: Encode,
  warn: (message: string) => void,
): Uint8Array | SchemaDataError {
  const payload = tryEncode(() => encode(json, READABLE));
  if (payload instanceof Uint8Array || isEdited) return payload;
  const raw = tryEncode(() => encode(json, {}));
  if (raw instanceof SchemaDataError) return payload;
  warn(
    "A quoted Avro decimal was read as raw bytes, as earlier versions exported it. " +
      "If you wrote the file by hand, remove the quotes",
  );
  return raw;
}

function strictText(bytes: Uint8Array, isKey: boolean): string {
  try {
    return strict.decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new RejectedRecordError(
      `The ${partName(isKey)} is not valid UTF-8, so it cannot be serialized with a schema`,
    );
  }
}

export class RegistrySchemas implements ImportSchemas {
  private readonly matcher: SchemaMatcher;
  private readonly verdicts = new LRUCache<string, SchemaVerdict>({ max: CACHED_MAX });
  private readonly guessedIds = { key: new Set<string>(), value: new Set<string>() };
  /** Once it is set, no more guesses are checked, because each could wait for the same outage. */
  private isRegistryUnreadable = false;

  constructor(private readonly options: RegistrySchemasOptions) {
    this.matcher = new SchemaMatcher(options.registry, options.serdes, options.topic);
  }

  async serialize(record: FileRecord, warn: (message: string) => void): Promise<SerializedRecord> {
    const { topic } = record;
    const headers: RecordHeader[] = [];
    for (const [name, content] of record.headers) {
      const isBytes = content === null || content instanceof Uint8Array;
      const part = { isKey: false, topic, headers: [], warn };
      headers.push([name, isBytes ? content : await this.fromJson(content, part)]);
    }
    const key = await this.part(record, { isKey: true, topic, headers, warn });
    const value = await this.part(record, { isKey: false, topic, headers, warn });
    return { key, value, headers };
  }

  async decode(record: SerializedRecord, part: "key" | "value"): Promise<SchemaContent | null> {
    const { serdes, topic, [part]: { schema } } = this.options;
    const payload = record[part];
    if (schema === undefined || payload === null) return null;
    const headers = decodeHeaderNames(record.headers);
    return await serdes.decode(payload, topic, part === "key", headers, { logicalTypes: true });
  }

  private part(record: FileRecord, part: Part): Uint8Array | Promise<Uint8Array> | null {
    const { isKey } = part;
    const content = record[partName(isKey)];
    const source = isKey ? record.keySource : record.valueSource;
    if (content === null) return null;
    const { schema } = this.options[partName(isKey)];
    if (schema !== undefined) {
      const columns = isKey ? undefined : record.untypedColumns;
      return this.encodeWithChosenSchema(schema, source ?? content, columns, part);
    }
    if (!(content instanceof Uint8Array)) return this.fromJson(content, part);
    const marked = readSchemaMark(content, isKey, part.headers);
    if (marked === null) return content;
    // The IDs differ if the user has edited the schema header.
    const isExported = source !== undefined &&
      ("guid" in marked.mark || marked.mark.id === source.schemaId);
    if (isExported) return this.fromOriginal(content, marked, source, part);
    return this.checkBytes(marked, part).then(() => content);
  }

  private encodeWithChosenSchema(
    schema: RegisteredSchema,
    content: Uint8Array | SchemaContent,
    untypedColumns: ReadonlySet<string> | undefined,
    { isKey, headers, warn }: Part,
  ): Uint8Array {
    const isText = content instanceof Uint8Array;
    const json = isText ? strictText(content, isKey) : content.json;
    const { message = isText ? undefined : content.message } = this.options[partName(isKey)];
    // Consumers prefer the header, so one from the file would override the chosen schema.
    for (let at; (at = schemaHeaderIndex(headers, isKey)) >= 0;) headers.splice(at, 1);
    const { idInHeader } = this.options;
    const encode: Encode = (text, options) =>
      this.encode(
        schema,
        text,
        { ...options, message, untypedColumns },
        isKey,
        headers,
        idInHeader,
      );
    const payload = isText
      ? encodeText(schema, json, encode)
      : encodeExported(content, encode, warn);
    if (payload instanceof Uint8Array) return payload;
    throw new RejectedRecordError(payload.message);
  }

  /** Keeps the exported data, and gives it the ID of a schema that reads it in the same way. */
  private async fromOriginal(
    bytes: Uint8Array,
    marked: MarkedPayload,
    source: SchemaContent,
    part: Part,
  ): Promise<Uint8Array> {
    const candidates = await this.matcher.candidates(source, part, marked.mark);
    const schema = await candidates.find((schema) =>
      candidates.isIdentical || readsAsExported(schema, marked.data, source)
    );
    if (schema === null) throw this.mismatch(source, part);
    return withSchemaId(bytes, marked, schema, part);
  }

  /** Serializes JSON that was edited, written by hand, or exported without its bytes. */
  private async fromJson(content: SchemaContent, part: Part): Promise<Uint8Array> {
    const { isKey, headers, warn } = part;
    const marked = readSchemaMark(EMPTY, isKey, headers);
    const candidates = await this.matcher.candidates(content, part, marked?.mark);
    const problems: string[] = [];
    let payload: Uint8Array | undefined;
    await candidates.find((schema) => {
      const message = content.message ?? this.messageFor(schema, content, isKey, marked?.data);
      const encode: Encode = (json, options) =>
        this.encode(schema, json, { ...options, message }, isKey, headers, marked !== null);
      const result = encodeExported(content, encode, warn);
      if (result instanceof Uint8Array) payload = result;
      else problems.push(`does not match schema ${schema.id}: ${result.message}`);
      return payload !== undefined;
    });
    if (payload !== undefined) return payload;
    if (!candidates.isExpected) throw this.mismatch(content, part);
    throw new RejectedRecordError(
      problems.length === 0
        ? `Schema ${content.schemaId} is not in the registry; register it first`
        : `The ${partName(isKey)} ${problems[0]}`,
    );
  }

  private mismatch({ schemaId, fingerprint }: SchemaContent, { isKey }: Part): SchemaMismatchError {
    const { schemaOption } = this.options[partName(isKey)];
    const remedies = [
      `Register that schema under the subject ${this.matcher.subjectOf(isKey)}`,
      ...schemaOption === undefined ? [] : [`choose a schema for the data with ${schemaOption}`],
      // A fingerprint recognizes the schema under any subject, and whether or not the data is valid.
      ...fingerprint === undefined ? ["export the records again with this version"] : [],
    ];
    return new SchemaMismatchError(
      `The ${
        partName(isKey)
      } was exported with schema ID ${schemaId}, and no matching schema was ` +
        `found in this cluster's registry. ${remedies.join(", or ")}.`,
    );
  }

  /** Older exports do not name the Protobuf message. It is never guessed: the data must match exactly one. */
  private messageFor(
    { id, parsed }: RegisteredSchema,
    { json }: SchemaContent,
    isKey: boolean,
    indexesInHeader: Uint8Array | undefined,
  ): string | undefined {
    const names = parsed.messageNames?.() ?? [];
    if (names.length <= 1) return undefined;
    const { message, messageOption } = this.options[partName(isKey)];
    const specified = (indexesInHeader?.length ? parsed.recordName(indexesInHeader) : null) ??
      message;
    if (specified !== undefined) return specified;
    const matches = (message: string) =>
      tryEncode(() => parsed.fromJson(json, { message })) instanceof Uint8Array;
    const matching = names.length > MESSAGES_TRIED_MAX ? names : names.filter(matches);
    if (matching.length <= 1) return matching[0];
    throw new RejectedRecordError(
      `The file does not name the Protobuf message of the ${partName(isKey)}. Export the records ` +
        `again, or set ${messageOption} to one of the messages of schema ${id}: ` +
        matching.slice(0, MESSAGES_TRIED_MAX).join(", "),
      [isKey ? "keyMessage" : "message"],
    );
  }

  /** Throws `SchemaDataError`. */
  private encode(
    schema: RegisteredSchema,
    json: string,
    options: EncodeOptions,
    isKey: boolean,
    headers: RecordHeader[],
    idInHeader = false,
  ): Uint8Array {
    const { serdes } = this.options;
    if (!idInHeader) return serdes.encode(schema, json, options);
    const { payload, header: [name, guid] } = serdes.encodeWithHeader(schema, json, isKey, options);
    const at = schemaHeaderIndex(headers, isKey);
    let value = guid;
    if (headers[at]?.[1]?.[0] === 0) { // The existing header has an ID, so it keeps that form.
      value = concatenate([schemaIdPrefix(schema.id), guid.subarray(GUID_PREFIX_BYTES)]);
    }
    headers[at < 0 ? headers.length : at] = [encoder.encode(name), value];
    return payload;
  }

  /**
   * Bytes that the file does not describe may be any binary data, so they are written unchanged. They are
   * refused only if there is evidence that their ID would make consumers misread them.
   */
  private async checkBytes(
    { mark, data }: MarkedPayload,
    { isKey, topic, warn }: Part,
  ): Promise<void> {
    const guessedIds = this.guessedIds[partName(isKey)];
    if (this.isRegistryUnreadable || guessedIds.size >= GUESSED_IDS_MAX) return;
    // Small big-endian integers look like the ID 0, which no schema has.
    if ("id" in mark && mark.id === 0) return;
    const name = "id" in mark ? `ID ${mark.id}` : `GUID ${mark.guid}`;
    if (guessedIds.has(name)) return;
    guessedIds.add(name);
    try {
      // Among many IDs, some binary data would match a schema by chance, so only the first counts.
      if (topic !== undefined && guessedIds.size === 1) {
        await this.checkOrigin({ mark, data }, isKey, topic);
      }
      if (!await this.matcher.wouldBeMisread({ mark, data }, isKey)) return;
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      this.isRegistryUnreadable = true;
      return warn(`Data that may start with a schema ID was not checked: ${error.message}`);
    }
    throw new SchemaMismatchError(
      `The ${
        partName(isKey)
      } has schema ${name}, but in this cluster's registry, that is not its ` +
        `schema in the subject ${
          this.matcher.subjectOf(isKey)
        }. Create the file with "takhin export", ` +
        'which describes the schemas, or copy the schemas and their IDs with "takhin schema import".',
    );
  }

  /** Refuses bytes from another cluster whose ID belongs to an unrelated topic in this one. */
  private async checkOrigin(marked: MarkedPayload, isKey: boolean, source: string): Promise<void> {
    const schema = await this.matcher.schemaOfOtherTopic(marked, isKey, source);
    // Within one cluster, a topic can have the data of another, as a dead-letter topic does.
    if (schema === null || await hasSchemaIds(this.options.cluster, source, isKey)) return;
    throw new SchemaMismatchError(
      `The ${
        partName(isKey)
      } from the topic ${source} has schema ID ${schema.id}, which belongs to ` +
        `the subject ${schema.subject} in this cluster's registry, so consumers may misread it. ` +
        `Create the file with "takhin export" and no --${
          partName(isKey)
        }-as, so that it describes ` +
        "the schemas. To write the bytes unchanged, remove the topic from the file's records.",
    );
  }

  async validate(record: SerializedRecord, validation: SchemaValidation): Promise<void> {
    const { registry, topic } = this.options;
    for (const isKey of [true, false]) {
      const bytes = record[partName(isKey)];
      const strategy = validation[partName(isKey)] as SubjectNameStrategy | null;
      if (bytes === null || strategy === null) continue;
      const marked = readSchemaMark(bytes, isKey, record.headers);
      const key = `${isKey} ${JSON.stringify(marked?.mark)}`;
      const verdict = this.verdicts.get(key) ??
        await registry.read((view) => validateSchemaUse(view, marked, { topic, isKey, strategy }));
      if (verdict.isCacheable) this.verdicts.set(key, verdict);
      if (!verdict.isValid) throw new RejectedRecordError(verdict.message);
    }
  }
}
