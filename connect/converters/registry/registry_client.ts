/** The schema registry's REST API, as the converters use it. It caches nothing. */
import { DataError, FatalError, RetriableError } from "../../data/errors.ts";
import type { RegisteredSchema, SchemaRegistry } from "../../plugins/plugin.ts";

export interface RegistryResponse {
  readonly status: number;
  readonly body: string;
}

/** The maximum number of schemas that one schema refers to, directly or not. */
const REFERENCES_MAX = 1_000;
const MESSAGE_CHARACTERS_MAX = 2_000;

/** An incompatible schema (two codes), an invalid schema, an invalid subject, and a schema that is too large. */
const SCHEMA_ERROR_CODES: readonly unknown[] = [409, 40901, 42201, 42208, 42209];

interface ErrorBody {
  readonly error_code?: unknown;
  readonly message?: unknown;
}

interface SchemaBody {
  readonly id: number;
  readonly schema: string;
  readonly schemaType?: string;
  readonly references?: readonly { readonly subject: string; readonly version: number }[];
  readonly ruleSet?: { readonly domainRules?: Rule[]; readonly encodingRules?: Rule[] };
}

interface Rule {
  readonly type?: string;
  readonly disabled?: boolean;
}

function hasEncryptionRule({ ruleSet }: SchemaBody): boolean {
  return [ruleSet?.domainRules, ruleSet?.encodingRules].flat()
    .some((rule) => /^ENCRYPT/i.test(rule?.type ?? "") && !rule?.disabled);
}

function subjectPath(subject: string): string {
  // A URL parser would resolve these as path segments, even if they are escaped.
  if (/^\.{0,2}$/.test(subject)) throw new DataError(`"${subject}" is not a valid subject name`);
  return `/subjects/${encodeURIComponent(subject)}`;
}

/** Returns null unless the body is a JSON object or array. It may come from a proxy or another service. */
function parseBody<T>({ body }: RegistryResponse): T | null {
  try {
    const parsed = JSON.parse(body);
    return typeof parsed === "object" ? parsed : null;
  } catch {
    return null;
  }
}

/** An error that applies to every record is not a `DataError`, because skipping would lose all of them. */
function errorOf(path: string, response: RegistryResponse): Error {
  const { status } = response;
  const { error_code: code, message } = parseBody<ErrorBody>(response) ?? {};
  const isFromRegistry = typeof code === "number" && typeof message === "string";
  const reason = isFromRegistry
    ? message.slice(0, MESSAGE_CHARACTERS_MAX)
    : "the response is not from a schema registry. Check schema.registry.url.";
  const text = `The schema registry responded to ${path} with ${status}: ${reason}`;
  if (status >= 500 || status === 408 || status === 429) return new RetriableError(text);
  const isAboutSchema = SCHEMA_ERROR_CODES.includes(code) || isNotFound(response);
  return isAboutSchema ? new DataError(text) : new FatalError(text);
}

/** The codes from 40401 mean that a subject, version or schema is missing, and 404 that the route is. */
function isNotFound(response: RegistryResponse): boolean {
  return response.status === 404 && Number(parseBody<ErrorBody>(response)?.error_code) > 40400;
}

function schemaBodyOf(path: string, response: RegistryResponse): SchemaBody {
  const body = response.status === 200 ? parseBody<SchemaBody>(response) : null;
  if (Number.isInteger(body?.id) || typeof body?.schema === "string") return body!;
  throw errorOf(path, response);
}

const queryOf = (normalize: boolean) => normalize ? "?normalize=true" : "";

export class RegistryClient implements SchemaRegistry {
  constructor(
    private readonly send: (path: string, body: string | null) => Promise<RegistryResponse>,
  ) {}

  async register(subject: string, schema: string, normalize = false): Promise<number> {
    const path = `${subjectPath(subject)}/versions${queryOf(normalize)}`;
    return (await this.require(path, JSON.stringify({ schema }))).id;
  }

  async find(subject: string, schema: string, normalize = false): Promise<number | null> {
    const path = subjectPath(subject) + queryOf(normalize);
    return (await this.lookUp(path, JSON.stringify({ schema })))?.id ?? null;
  }

  async versionOf(subject: string, id: number): Promise<number | null> {
    const path = `/schemas/ids/${id}/versions`;
    const response = await this.send(path, null);
    const uses = parseBody<{ subject?: string; version?: number }[]>(response);
    if (Array.isArray(uses)) return uses.find((use) => use.subject === subject)?.version ?? null;
    // Reading records does not require permission to list the subjects of their schema.
    const error = errorOf(path, response);
    if (error instanceof RetriableError) throw error;
    return null;
  }

  async byId(id: number): Promise<RegisteredSchema | null> {
    const body = await this.lookUp(`/schemas/ids/${id}`);
    return body && await this.withReferences({ ...body, id });
  }

  async latest(subject: string): Promise<RegisteredSchema | null> {
    const body = await this.lookUp(`${subjectPath(subject)}/versions/latest`);
    return body && await this.withReferences(body);
  }

  private async withReferences(root: SchemaBody): Promise<RegisteredSchema> {
    const references: string[] = [];
    const visited = new Set<string>();
    const visit = async (body: SchemaBody) => {
      for (const { subject, version } of body.references ?? []) {
        const path = `${subjectPath(subject)}/versions/${version}?deleted=true`;
        if (visited.has(path)) continue;
        if (visited.add(path).size > REFERENCES_MAX) {
          throw new DataError(`Schema ${root.id} has more than ${REFERENCES_MAX} references`);
        }
        const referenced = await this.require(path);
        await visit(referenced);
        references.push(referenced.schema);
      }
    };
    await visit(root);
    const schema = {
      id: root.id,
      type: root.schemaType ?? "AVRO",
      schema: root.schema,
      references,
    };
    return hasEncryptionRule(root) ? { ...schema, requiresEncryption: true } : schema;
  }

  private async lookUp(path: string, body: string | null = null): Promise<SchemaBody | null> {
    const response = await this.send(path, body);
    return isNotFound(response) ? null : schemaBodyOf(path, response);
  }

  private async require(path: string, body: string | null = null): Promise<SchemaBody> {
    return schemaBodyOf(path, await this.send(path, body));
  }
}
