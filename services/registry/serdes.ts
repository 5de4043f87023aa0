/**
 * Serializes and deserializes records in Confluent's wire format, in which the schema ID precedes
 * the data. A newer variant has the schema GUID in a header and no prefix.
 */
import {
  readSchemaMark,
  schemaIdHeaderName,
  schemaIdPrefix,
  type SchemaMark,
} from "../../client/schema_registry/wire_format.ts";
import { concatenate } from "../../lib/bytes.ts";
import type { ServiceHost } from "../host.ts";
import { RegistryError } from "./core/errors.ts";
import type { Reference } from "./core/guid.ts";
import { findByGuid, findById, isAmbiguous } from "./core/queries.ts";
import { Registration } from "./core/registering.ts";
import type { StoredSchema } from "./core/state.ts";
import type { ChangeAudit } from "./audit.ts";
import { type Registry, type RegistryView, sharedRegistry } from "./registry.ts";
import type {
  DecodeOptions,
  EncodeOptions,
  ParsedSchema,
  SchemaSource,
  SchemaType,
} from "./schemas/parsed_schema.ts";
import { withParsers } from "./schemas/parsers.ts";
import {
  type Header,
  type PayloadWithHeader,
  renderDataOrError,
  withGuidHeader,
} from "./schemas/payload.ts";

export type { Header, PayloadWithHeader } from "./schemas/payload.ts";
export type { DecodeOptions, EncodeOptions } from "./schemas/parsed_schema.ts";

/** After a failed lookup, further misses do not catch up with the log for this long. */
const MISS_BACKOFF_MS = 1000;

export interface RegisteredSchema {
  readonly id: number;
  readonly guid: string;
  readonly subject: string;
  readonly version: number;
  readonly type: SchemaType;
  readonly text: string;
  readonly references: readonly Reference[];
  readonly parsed: ParsedSchema;
  /** Set if the schema was found by an ID that means another schema in another context. */
  readonly isAmbiguous?: true;
}

export interface DecodedData {
  /** Numbers keep their full precision. */
  readonly json: string;
  readonly schemaId: number;
  readonly subject: string;
  readonly version: number;
  readonly type: SchemaType;
}

/**
 * Selects a schema by ID, by subject and version (-1 for the latest), or by its text, which
 * registers it.
 */
export type SchemaSelector =
  | { readonly id: number; readonly subject?: string }
  | { readonly subject: string; readonly version: number }
  | {
    readonly subject: string;
    readonly type: SchemaType;
    readonly text: string;
    readonly references?: readonly Reference[];
  };

/** Returns the subject under the default `TopicNameStrategy`. */
export function subjectOfTopic(topic: string, isKey: boolean): string {
  return `${topic}-${isKey ? "key" : "value"}`;
}

export class Serdes {
  private backoffUntilMs = -Infinity;

  constructor(private readonly registry: Registry, private readonly now: () => number) {}

  /**
   * Returns null if the schema does not exist. Throws `RegistryError` if the registry cannot be
   * read.
   */
  async schemaById(id: number, subject = ""): Promise<RegisteredSchema | null> {
    return await this.find(({ state }) => {
      const schema = findById(state, id, subject);
      return schema && isAmbiguous(state, schema) ? { ...schema, isAmbiguous: true } : schema;
    });
  }

  async schemaByGuid(guid: string): Promise<RegisteredSchema | null> {
    return await this.find(({ state }) => findByGuid(state, guid));
  }

  /**
   * Returns the parser input for a schema, so that a worker can parse it. Throws `RegistryError`.
   */
  async sourceOf(schema: RegisteredSchema): Promise<SchemaSource> {
    return await this.registry.readLatest(({ parser }) => parser.sourceOf(schema));
  }

  private async find(
    search: (view: RegistryView) => (StoredSchema & Pick<RegisteredSchema, "isAmbiguous">) | null,
  ): Promise<RegisteredSchema | null> {
    const find = (view: RegistryView) => {
      const schema = search(view);
      return schema && { ...schema, parsed: view.parser.stored(schema) };
    };
    const view = this.registry.currentView;
    const cached = view && await withParsers(() => find(view));
    if (cached !== null || (view !== null && this.now() < this.backoffUntilMs)) return cached;
    const found = await this.registry.readLatest(find);
    if (found === null) this.backoffUntilMs = this.now() + MISS_BACKOFF_MS;
    return found;
  }

  /**
   * Returns the schema that a payload identifies, or null if it does not exist. Throws like
   * `schemaById`.
   */
  async schemaOf(
    mark: SchemaMark,
    topic: string,
    isKey: boolean,
  ): Promise<RegisteredSchema | null> {
    return "guid" in mark
      ? await this.schemaByGuid(mark.guid)
      : await this.schemaById(mark.id, subjectOfTopic(topic, isKey));
  }

  /**
   * Decodes a record's key or value to JSON. Returns null if it was not serialized with a
   * registered schema.
   */
  async decode(
    payload: Uint8Array,
    topic: string,
    isKey: boolean,
    headers: readonly Header[] = [],
    options?: DecodeOptions,
  ): Promise<DecodedData | null> {
    const decoded = await this.decodeOrExplain(payload, topic, isKey, headers, options);
    return "problem" in decoded ? null : decoded;
  }

  /** Like `decode`, but returns the reason instead of null. It completes the sentence "The value ...". */
  async decodeOrExplain(
    payload: Uint8Array,
    topic: string,
    isKey: boolean,
    headers: readonly Header[],
    options?: DecodeOptions,
  ): Promise<DecodedData | { readonly problem: string }> {
    const marked = readSchemaMark(payload, isKey, headers);
    if (marked === null) {
      return {
        problem: `has no schema ID, as a prefix or in the header ${schemaIdHeaderName(isKey)}`,
      };
    }
    const { mark, data } = marked;
    const schema = await this.schemaOf(mark, topic, isKey);
    if (schema === null) {
      const name = "id" in mark ? `ID ${mark.id}` : `GUID ${mark.guid}`;
      return { problem: `has schema ${name}, which is not registered` };
    }
    const { parsed, id, subject, version, type } = schema;
    const rendered = renderDataOrError(parsed, data, options);
    return rendered instanceof Error
      ? { problem: `cannot be decoded with schema ID ${id}: ${rendered.message}` }
      : { json: rendered.json, schemaId: id, subject, version, type };
  }

  /** Throws `RegistryError` if the schema is not found, invalid or incompatible. */
  async resolve(selector: SchemaSelector, audit?: ChangeAudit): Promise<RegisteredSchema> {
    if ("text" in selector) {
      const { subject, type, text, references = [] } = selector;
      const request = { type, text, references, metadata: null, ruleSet: null };
      const { id } = await this.registry.change(({ state, parser }) => {
        const normalize = state.config(subject).normalize === true;
        return new Registration(state, parser).register(subject, request, { normalize });
      }, audit);
      return (await this.schemaById(id, subject))!;
    }
    const [schema, description] = "id" in selector
      ? [await this.schemaById(selector.id, selector.subject), `Schema ${selector.id}`]
      : [
        await this.find(({ state }) => state.version(selector.subject, selector.version)),
        `Version ${selector.version} of subject '${selector.subject}'`,
      ];
    if (schema === null) throw new RegistryError(40403, `${description} not found`);
    return schema;
  }

  /** Encodes JSON and prepends the schema ID. Throws `SchemaDataError`. */
  encode({ id, parsed }: RegisteredSchema, json: string, options?: EncodeOptions): Uint8Array {
    return concatenate([schemaIdPrefix(id), parsed.fromJson(json, options)]);
  }

  /**
   * Like `encode`, but identifies the schema by its GUID in a record header. The caller must replace any
   * existing header of that name. Throws `SchemaDataError`.
   */
  encodeWithHeader(
    { guid, parsed }: RegisteredSchema,
    json: string,
    isKey: boolean,
    options?: EncodeOptions,
  ): PayloadWithHeader {
    return withGuidHeader(parsed, guid, parsed.fromJson(json, options), isKey);
  }
}

const instances = new WeakMap<ServiceHost, Serdes>();

/** Returns the node's shared `Serdes`. Schemas are loaded on first use. */
export function sharedSerdes(serviceHost: ServiceHost): Serdes {
  let serdes = instances.get(serviceHost);
  if (serdes === undefined) {
    serdes = new Serdes(sharedRegistry(serviceHost), () => serviceHost.clock.monotonic());
    instances.set(serviceHost, serdes);
  }
  return serdes;
}
