/** The schema registry's REST API. It caches nothing. */
import type { RegistryResponse, Send } from "./transport.ts";

/** The maximum number of schemas that one schema refers to, directly or not. */
const REFERENCES_MAX = 1_000;
const MESSAGE_CHARACTERS_MAX = 2_000;

export type SchemaType = "AVRO" | "JSON";

export interface WriterSchema {
  readonly id: number;
  readonly type: string;
  readonly schema: string;
  /** The referenced schemas, dependencies first. */
  readonly references: readonly string[];
}

interface SchemaBody {
  readonly id: number;
  readonly schema: string;
  readonly schemaType?: string;
  readonly references?: readonly { readonly subject: string; readonly version: number }[];
}

interface ErrorBody {
  readonly error_code?: unknown;
  readonly message?: unknown;
}

const REMEDIES: Readonly<Record<number, string>> = {
  401: " Check the option auth.",
  403: " Check the permissions of the principal in the option auth.",
  409: " Make the schema compatible, or delete the subject if its records are no longer needed.",
};

const subjectPath = (subject: string) => `/subjects/${encodeURIComponent(subject)}`;

/** The codes from 40401 mean that a subject, version or schema is missing, and 404 that the route is. */
const isNotFound = ({ status, body }: RegistryResponse) =>
  status === 404 && Number((body as ErrorBody | undefined)?.error_code) > 40400;

function errorOf(path: string, { status, body }: RegistryResponse): Error {
  const { error_code: code, message } = (body ?? {}) as ErrorBody;
  const reason = typeof code === "number" && typeof message === "string"
    ? message.slice(0, MESSAGE_CHARACTERS_MAX).replace(/\.?$/, ".")
    : "the response is not from a schema registry. Check the option url.";
  const remedy = REMEDIES[status] ?? "";
  return new Error(
    `The schema registry responded to ${path} with status ${status}: ${reason}${remedy}`,
  );
}

const hasId = (body: unknown): body is SchemaBody => Number.isInteger((body as SchemaBody)?.id);
const hasSchema = (body: unknown): body is SchemaBody =>
  typeof (body as SchemaBody)?.schema === "string";

/** Old registries know only Avro, and reject the field `schemaType`. */
const requestOf = (type: SchemaType, schema: string) =>
  type === "AVRO" ? { schema } : { schemaType: type, schema };

export class RegistryClient {
  constructor(private readonly send: Send) {}

  /** Rejects if the registry is unavailable or rejects the credentials. A consumer may lack every other permission. */
  async probe(): Promise<void> {
    const response = await this.send("/schemas/types");
    if (response.status === 401) throw errorOf("/schemas/types", response);
  }

  async register(subject: string, type: SchemaType, schema: string): Promise<number> {
    return (await this.require(`${subjectPath(subject)}/versions`, hasId, requestOf(type, schema)))
      .id;
  }

  async find(subject: string, type: SchemaType, schema: string): Promise<number | null> {
    return (await this.lookUp(subjectPath(subject), hasId, requestOf(type, schema)))?.id ?? null;
  }

  async byId(id: number): Promise<WriterSchema | null> {
    const body = await this.lookUp(`/schemas/ids/${id}`, hasSchema);
    return body && await this.withReferences({ ...body, id });
  }

  /** Returns no versions if the subject does not exist. */
  async versions(subject: string, includesDeleted: boolean): Promise<number[]> {
    const path = `${subjectPath(subject)}/versions?deleted=${includesDeleted}`;
    return await this.lookUp<number[]>(path, Array.isArray) ?? [];
  }

  async byVersion(subject: string, version: number): Promise<WriterSchema> {
    return await this.withReferences(await this.versionBody(subject, version));
  }

  private versionBody(subject: string, version: number): Promise<SchemaBody> {
    return this.require(`${subjectPath(subject)}/versions/${version}?deleted=true`, hasSchema);
  }

  private async withReferences(root: SchemaBody): Promise<WriterSchema> {
    const references: string[] = [];
    const visited = new Set<string>();
    const visit = async (body: SchemaBody) => {
      for (const { subject, version } of body.references ?? []) {
        if (visited.has(`${version} ${subject}`)) continue;
        if (visited.add(`${version} ${subject}`).size > REFERENCES_MAX) {
          throw new Error(`Schema ${root.id} has more than ${REFERENCES_MAX} references`);
        }
        const referenced = await this.versionBody(subject, version);
        await visit(referenced);
        references.push(referenced.schema);
      }
    };
    await visit(root);
    return { id: root.id, type: root.schemaType ?? "AVRO", schema: root.schema, references };
  }

  private async lookUp<T>(
    path: string,
    isValid: (body: unknown) => body is T,
    request?: object,
  ): Promise<T | null> {
    const response = await this.send(path, request);
    return isNotFound(response) ? null : bodyOf(path, response, isValid);
  }

  private async require<T>(
    path: string,
    isValid: (body: unknown) => body is T,
    request?: object,
  ): Promise<T> {
    return bodyOf(path, await this.send(path, request), isValid);
  }
}

function bodyOf<T>(
  path: string,
  response: RegistryResponse,
  isValid: (body: unknown) => body is T,
): T {
  if (response.status === 200 && isValid(response.body)) return response.body;
  throw errorOf(path, response);
}
