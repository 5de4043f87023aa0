/** The schema registry's REST API. It caches nothing. The caller supplies the transport and the error classes. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { SchemaId } from "./wire_format.ts";

/** The maximum number of schemas that one schema refers to, directly or not. */
const REFERENCES_MAX = 1_000;
const MESSAGE_CHARACTERS_MAX = 2_000;
const ID_MAX = 2 ** 31 - 1;

export const REGISTRY_MEDIA_TYPE = "application/vnd.schemaregistry.v1+json";
export const REGISTRY_RESPONSE_BYTES_MAX = 16 * 1024 * 1024;

export interface RegistryResponse {
  readonly status: number;
  readonly body: string;
}

/** Sends a POST if there is a body. */
export type RegistryTransport = (path: string, body: string | null) => Promise<RegistryResponse>;

/** An unexpected response, or a message about an unusable subject or schema. */
export type RegistryFailure = string | {
  readonly path: string;
  readonly status: number;
  readonly code: unknown;
  /** Null if the response is not from a schema registry. */
  readonly message: string | null;
  readonly isNotFound: boolean;
  readonly isRetriable: boolean;
};

export interface RegisteredSchema<Id extends SchemaId = number> {
  readonly id: Id;
  readonly type: string;
  readonly schema: string;
  /** The definitions of the schemas that it refers to, dependencies first. */
  readonly references: readonly string[];
  /** Set if a data contract rule requires writers to encrypt fields or the payload. */
  readonly requiresEncryption?: boolean;
}

type Rules = readonly { readonly type?: string; readonly disabled?: boolean }[];

interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
}

interface SchemaBody {
  readonly id: number;
  readonly schema: string;
  readonly schemaType?: string;
  readonly references?: readonly SubjectVersion[];
  readonly ruleSet?: { readonly domainRules?: Rules; readonly encodingRules?: Rules };
}

type Failed = Exclude<RegistryFailure, string>;

export const isRetriableStatus = (status: number): boolean =>
  status >= 500 || status === 408 || status === 429;

const hasId = (body: unknown): body is SchemaBody => Number.isInteger((body as SchemaBody)?.id);
const hasSchema = (body: unknown): body is SchemaBody =>
  typeof (body as SchemaBody)?.schema === "string";
const ifNotFound = (failure: Failed) => failure.isNotFound;
const never = () => false;

/** Old registries know only Avro, and reject the field `schemaType`. */
const requestOf = (schema: string, schemaType: string) =>
  JSON.stringify(schemaType === "AVRO" ? { schema } : { schemaType, schema });
const queryOf = (normalize: boolean) => normalize ? "?normalize=true" : "";
const schemaPath = (id: SchemaId) => `/schemas/${typeof id === "number" ? "ids" : "guids"}/${id}`;

/** Returns null if the body is not JSON, which a proxy or another service may cause. */
function parseBody(text: string): unknown {
  try {
    return parsePlainJson(text);
  } catch {
    return null;
  }
}

export class RegistryClient {
  constructor(
    private readonly send: RegistryTransport,
    private readonly errorOf: (failure: RegistryFailure) => Error,
  ) {}

  /** Rejects if the registry is unreachable or rejects the credentials. A consumer may lack every other permission. */
  async probe(): Promise<void> {
    await this.request("/schemas/types", Array.isArray, ({ status }) => status !== 401);
  }

  /** Returns the ID of a schema, and registers it if it is new. */
  async register(subject: string, text: string, normalize = false, type = "AVRO"): Promise<number> {
    const path = `${this.subjectPath(subject)}/versions${queryOf(normalize)}`;
    return (await this.request(path, hasId, never, requestOf(text, type)))!.id;
  }

  /** Returns the ID of a schema, or null if the subject does not have it. */
  async find(
    subject: string,
    text: string,
    normalize = false,
    type = "AVRO",
  ): Promise<number | null> {
    const path = this.subjectPath(subject) + queryOf(normalize);
    return (await this.request(path, hasId, ifNotFound, requestOf(text, type)))?.id ?? null;
  }

  async byId<Id extends SchemaId>(id: Id): Promise<RegisteredSchema<Id> | null> {
    // A registry would report a missing route for a larger ID, instead of a missing schema.
    if (typeof id === "number" && id > ID_MAX) return null;
    const body = await this.request(schemaPath(id), hasSchema);
    return body && await this.withReferences(id, body);
  }

  async latest(subject: string): Promise<RegisteredSchema | null> {
    const body = await this.request(`${this.subjectPath(subject)}/versions/latest`, hasSchema);
    return body && await this.withReferences(body.id, body);
  }

  async byVersion(subject: string, version: number): Promise<RegisteredSchema> {
    const body = await this.versionBody(subject, version);
    return await this.withReferences(body.id, body);
  }

  /** Returns no versions if the subject does not exist. */
  async versions(subject: string, includesDeleted: boolean): Promise<number[]> {
    const path = `${this.subjectPath(subject)}/versions?deleted=${includesDeleted}`;
    return await this.request<number[]>(path, Array.isArray) ?? [];
  }

  /** Returns the version that a schema has in a subject, or null if that is unknown. */
  async versionOf(subject: string, id: SchemaId): Promise<number | null> {
    // Reading records does not require permission to list the subjects of their schema.
    const list = <T>(name: string) =>
      this.request<T[]>(`${schemaPath(id)}/${name}`, Array.isArray, (each) => !each.isRetriable);
    if (typeof id === "number") {
      const uses = await list<SubjectVersion>("versions");
      return uses?.find((use) => use.subject === subject)?.version ?? null;
    }
    const ids = await list<{ context: string; id: number }>("ids");
    const found = ids?.find(({ context }) => context === ".");
    return found ? await this.versionOf(subject, Number(found.id)) : null;
  }

  private subjectPath(subject: string): string {
    // A URL parser would resolve these as path segments, even if they are escaped.
    if (/^\.{0,2}$/.test(subject)) throw this.errorOf(`"${subject}" is not a valid subject name`);
    return `/subjects/${encodeURIComponent(subject)}`;
  }

  private async versionBody(subject: string, version: number): Promise<SchemaBody> {
    const path = `${this.subjectPath(subject)}/versions/${version}?deleted=true`;
    return (await this.request(path, hasSchema, never))!;
  }

  private async withReferences<Id extends SchemaId>(
    id: Id,
    root: SchemaBody,
  ): Promise<RegisteredSchema<Id>> {
    const references: string[] = [];
    const visited = new Set<string>();
    const visit = async (body: SchemaBody) => {
      for (const { subject, version } of body.references ?? []) {
        if (visited.has(`${version} ${subject}`)) continue;
        if (visited.add(`${version} ${subject}`).size > REFERENCES_MAX) {
          throw this.errorOf(`Schema ${id} has more than ${REFERENCES_MAX} references`);
        }
        const referenced = await this.versionBody(subject, version);
        await visit(referenced);
        references.push(referenced.schema);
      }
    };
    await visit(root);
    const { schema, schemaType, ruleSet } = root;
    const requiresEncryption = [ruleSet?.domainRules, ruleSet?.encodingRules].flat()
      .some((rule) => /^ENCRYPT/i.test(rule?.type ?? "") && !rule?.disabled);
    return { id, type: schemaType ?? "AVRO", schema, references, requiresEncryption };
  }

  /** Returns null for a failure that is tolerated. */
  private async request<T>(
    path: string,
    isValid: (body: unknown) => body is T,
    isTolerated: (failure: Failed) => boolean = ifNotFound,
    content: string | null = null,
  ): Promise<T | null> {
    const { status, body: text } = await this.send(path, content);
    const body = parseBody(text);
    if (status === 200 && isValid(body)) return body;
    const { error_code: code, message: reason } = (body ?? {}) as Record<string, unknown>;
    const isFromRegistry = typeof code === "number" && typeof reason === "string";
    const message = isFromRegistry ? reason.slice(0, MESSAGE_CHARACTERS_MAX) : null;
    // The codes from 40401 mean that a subject, version or schema is missing, and 404 that the route is.
    const isNotFound = status === 404 && Number(code) > 40400;
    const isRetriable = isRetriableStatus(status);
    const failure = { path, status, code, message, isNotFound, isRetriable };
    if (isTolerated(failure)) return null;
    throw this.errorOf(failure);
  }
}
