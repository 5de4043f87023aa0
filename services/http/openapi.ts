/** Generates an OpenAPI 3.1 document from a service's operations. */
import { z } from "zod";
import { VERSION } from "../../lib/version.ts";
import { type Operation, PATH_PARAMETER } from "./operation.ts";

export type Json = { [key: string]: unknown };

export interface ApiDescription<O extends Operation> {
  readonly title: string;
  readonly description: string;
  /** The service's root as clients address it, such as `/api/v1`. */
  readonly server: string;
  readonly operations: readonly O[];
  /** The service's error format. */
  errorResponse(operation: O): ErrorResponse;
}

export interface ErrorResponse {
  readonly description: string;
  readonly contentType: string;
  readonly schema: z.ZodType;
}

const DEFAULT_TYPES = ["application/json"];

/** JSON Schema and OpenAPI store named schemas under different paths. */
const DEFINITIONS = "#/$defs/";
const COMPONENTS = "#/components/schemas/";

/** Converts zod schemas to JSON Schema, and collects those with an `id` as components. */
class Schemas {
  readonly components: Json = {};

  convert(schema: z.ZodType, io: "input" | "output"): Json {
    const { $schema: _, $defs = {}, ...root } = z.toJSONSchema(schema, {
      io,
      unrepresentable: "any",
      override: ({ zodSchema, jsonSchema }) => {
        // Responses may gain fields in later versions.
        const { def } = zodSchema._zod;
        const isOpen = def.type === "object" && def.catchall === undefined;
        if (isOpen) delete jsonSchema.additionalProperties;
        const { example } = jsonSchema as Json;
        delete (jsonSchema as Json).example;
        if (example !== undefined) jsonSchema.examples = [example];
        delete jsonSchema.id;
      },
    }) as Json & { $defs?: Json };
    for (const [name, definition] of Object.entries($defs)) {
      this.components[name] = withComponentReferences(definition);
    }
    return withComponentReferences(root) as Json;
  }

  /** The `content` object of a request or response that has one schema in several media types. */
  content(types: readonly string[], schema: z.ZodType, io: "input" | "output"): Json {
    const converted = this.convert(schema, io);
    return Object.fromEntries(types.map((type) => [type, { schema: converted }]));
  }
}

function withComponentReferences(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withComponentReferences);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [
      key,
      key === "$ref" && typeof inner === "string"
        ? inner.replace(DEFINITIONS, COMPONENTS)
        : withComponentReferences(inner),
    ]),
  );
}

function parameters({ path, params, query }: Operation, schemas: Schemas): Json[] {
  const describe = (location: "path" | "query", name: string, field: z.ZodType): Json => {
    const { description, ...schema } = schemas.convert(field, "input");
    const required = !field.safeParse(undefined).success;
    return { name, in: location, required, description, schema };
  };
  const inPath = [...path.matchAll(PATH_PARAMETER)].map(([, name]) =>
    describe("path", name, params?.shape[name] ?? z.string())
  );
  const inQuery = Object.entries(query?.shape ?? {}).map(([name, field]) =>
    describe("query", name, field)
  );
  return [...inPath, ...inQuery];
}

function requestBody(operation: Operation, schemas: Schemas): Json | undefined {
  const { body, bodyTypes, isBodyOptional = false } = operation;
  if (body === undefined && bodyTypes === undefined) return undefined;
  return {
    required: !isBodyOptional,
    content: schemas.content(bodyTypes ?? DEFAULT_TYPES, body ?? z.string(), "input"),
  };
}

function responses(operation: Operation, error: ErrorResponse, schemas: Schemas): Json {
  const { response, otherResponses, contentTypes = DEFAULT_TYPES } = operation;
  const status = operation.status ?? (response === undefined ? 204 : 200);
  const byStatus: Json = {};
  for (const [code, schema] of Object.entries({ [status]: response, ...otherResponses })) {
    const content = schema && schemas.content(contentTypes, schema, "output");
    byStatus[code] = { description: "Success", content };
  }
  byStatus.default = {
    description: error.description,
    content: schemas.content([error.contentType], error.schema, "output"),
  };
  return byStatus;
}

/** `getTopicsByTopicRecords` for `GET /topics/{topic}/records`. */
function operationId({ method, path }: Operation): string {
  const words = path.split(/[/:.-]/).filter((word) => word !== "").map((word) =>
    word.startsWith("{") ? `By${capitalize(word.slice(1, -1))}` : capitalize(word)
  );
  return method + (words.join("") || "Root");
}

function capitalize(word: string): string {
  return word[0].toUpperCase() + word.slice(1);
}

/** Absent members of the result are undefined, so `JSON.stringify` omits them. */
export function openApiDocument<O extends Operation>(api: ApiDescription<O>): Json {
  const schemas = new Schemas();
  const paths: { [path: string]: Json } = {};
  for (const operation of api.operations) {
    const { method, path, tag, summary, description } = operation;
    const declared = parameters(operation, schemas);
    (paths[path] ??= {})[method] = {
      tags: tag === undefined ? undefined : [tag],
      operationId: operationId(operation),
      summary,
      description,
      parameters: declared.length === 0 ? undefined : declared,
      requestBody: requestBody(operation, schemas),
      responses: responses(operation, api.errorResponse(operation), schemas),
    };
  }
  const tags = new Set(api.operations.flatMap(({ tag }) => tag ?? []));
  return {
    openapi: "3.1.0",
    info: {
      title: api.title,
      version: VERSION,
      description: api.description,
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: api.server }],
    tags: [...tags].map((name) => ({ name })),
    paths,
    components: { schemas: schemas.components },
  };
}
