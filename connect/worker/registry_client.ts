/** The schema registry's REST API, as the converters use it. It caches nothing. */
import { DataError, FatalError, RetriableError } from "../data/errors.ts";
import type { RegisteredSchema, SchemaRegistry } from "../plugins/plugin.ts";
import type { RegistryResponse } from "./protocol.ts";

/** The maximum number of schemas that one schema refers to, directly or not. */
const REFERENCES_MAX = 1_000;

interface SchemaBody {
  readonly id: number;
  readonly schema: string;
  readonly schemaType?: string;
  readonly references?: readonly { readonly subject: string; readonly version: number }[];
}

function subjectPath(subject: string): string {
  // A URL parser would resolve these as path segments, even if they are escaped.
  if (/^\.{0,2}$/.test(subject)) throw new DataError(`"${subject}" is not a valid subject name`);
  return `/subjects/${encodeURIComponent(subject)}`;
}

function errorOf(path: string, { status, body }: RegistryResponse): Error {
  const { message } = JSON.parse(body) as { message: string };
  const text = `The schema registry responded to ${path} with ${status}: ${message}`;
  if (status >= 500 || status === 408 || status === 429) return new RetriableError(text);
  // A missing ACL applies to every record, so skipping records would lose all of them.
  return status === 401 || status === 403 ? new FatalError(text) : new DataError(text);
}

export class RegistryClient implements SchemaRegistry {
  constructor(
    private readonly send: (path: string, body: string | null) => Promise<RegistryResponse>,
  ) {}

  async register(subject: string, schema: string): Promise<number> {
    return (await this.require(`${subjectPath(subject)}/versions`, JSON.stringify({ schema }))).id;
  }

  async find(subject: string, schema: string): Promise<number | null> {
    return (await this.lookUp(subjectPath(subject), JSON.stringify({ schema })))?.id ?? null;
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
    return { id: root.id, type: root.schemaType ?? "AVRO", schema: root.schema, references };
  }

  private async lookUp(path: string, body: string | null = null): Promise<SchemaBody | null> {
    const response = await this.send(path, body);
    if (response.status === 404) return null;
    if (response.status !== 200) throw errorOf(path, response);
    return JSON.parse(response.body);
  }

  private async require(path: string, body: string | null = null): Promise<SchemaBody> {
    const response = await this.send(path, body);
    if (response.status !== 200) throw errorOf(path, response);
    return JSON.parse(response.body);
  }
}
