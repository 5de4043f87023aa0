/** The OpenAPI 3.1 document, made of the operations' schemas. */
import { z } from "zod";
import { VERSION } from "../../../lib/version.ts";
import { ApiError } from "../api/common.ts";
import type { Operation } from "./operation.ts";

type Json = { [key: string]: unknown };

/** Where JSON Schema has what is used in several places, and where OpenAPI has it. */
const DEFINITIONS = "#/$defs/";
const COMPONENTS = "#/components/schemas/";

const DESCRIPTION = `Everything that a person can do with the cluster, for scripts.

- Offsets, producer ids and other numbers of 64 bits are texts, since many readers of JSON round them.
- Times are milliseconds since 1970, UTC.
- A change with \`dryRun=true\` is checked and told, and nothing is done.
- An error has Kafka's name for it and says what to do. 400: the request is not as this document says.
  403: the role or an ACL does not allow it. 404: there is no such thing. 409: what it says cannot be done
  as things are.`;

/** JSON Schemas of the operations, with those that have names put aside. */
class Schemas {
  readonly components: Json = {};

  of(schema: z.ZodType, io: "input" | "output"): Json {
    const { $schema: _, $defs = {}, ...own } = z.toJSONSchema(schema, {
      io,
      unrepresentable: "any",
      override: ({ zodSchema, jsonSchema }) => {
        // Answers may get new fields.
        const isOpen = "catchall" in zodSchema._zod.def &&
          zodSchema._zod.def.catchall === undefined;
        if (isOpen) delete jsonSchema.additionalProperties;
        const { example } = jsonSchema as Json;
        delete (jsonSchema as Json).example;
        if (example !== undefined) jsonSchema.examples = [example];
        delete jsonSchema.id;
      },
    }) as Json & { $defs?: Json };
    for (const [name, definition] of Object.entries($defs)) {
      this.components[name] = refer(definition);
    }
    return refer(own) as Json;
  }
}

/** The same with references to where OpenAPI has its schemas. */
function refer(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(refer);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [
      key,
      key === "$ref" && typeof inner === "string"
        ? inner.replace(DEFINITIONS, COMPONENTS)
        : refer(inner),
    ]),
  );
}

function parametersOf({ params, query }: Operation, schemas: Schemas): Json[] {
  const from = (place: "path" | "query", object?: z.ZodObject) =>
    Object.entries(object?.shape ?? {}).map(([name, field]) => {
      const { description, ...schema } = schemas.of(field as z.ZodType, "input");
      const isRequired = !(field as z.ZodType).safeParse(undefined).success;
      return {
        name,
        in: place,
        required: isRequired,
        ...(description === undefined ? {} : { description }),
        schema,
      };
    });
  return [...from("path", params), ...from("query", query)];
}

function requestBody({ body, bodyTypes }: Operation, schemas: Schemas): Json {
  const schema = body === undefined ? { type: "string" } : schemas.of(body, "input");
  const types = bodyTypes ?? (body === undefined ? [] : ["application/json"]);
  if (types.length === 0) return {};
  const content = Object.fromEntries(types.map((type) => [type, { schema }]));
  return { requestBody: { required: true, content } };
}

function described(operation: Operation, schemas: Schemas): Json {
  const { tag, summary, description, role, answer, status = 200 } = operation;
  const parameters = parametersOf(operation, schemas);
  const json = (schema: Json) => ({ "application/json": { schema } });
  const { contentTypes = ["application/json"], failure } = operation;
  const error = failure === undefined ? ApiError : z.union([ApiError, failure]);
  return {
    tags: [tag],
    operationId: operationId(operation),
    summary,
    description: `${description === undefined ? "" : `${description}\n\n`}Role: \`${role}\`.`,
    ...(parameters.length === 0 ? {} : { parameters }),
    ...requestBody(operation, schemas),
    responses: {
      [status]: {
        description: "Done",
        content: Object.fromEntries(
          contentTypes.map((type) => [type, { schema: schemas.of(answer, "output") }]),
        ),
      },
      default: {
        description: "An error, with its remedy",
        content: json(schemas.of(error, "output")),
      },
    },
  };
}

/** `getTopicsByTopicRecords` for `GET /topics/{topic}/records`. */
function operationId({ method, path }: Operation): string {
  const words = path.split(/[/-]/).filter(Boolean).map((word) =>
    word.startsWith("{") ? `By${capital(word.slice(1, -1))}` : capital(word)
  );
  return method + words.join("");
}

function capital(word: string): string {
  return word[0].toUpperCase() + word.slice(1);
}

/** `server` is where the API is, such as `/api/v1`. */
export function openApiDocument(operations: readonly Operation[], server: string): Json {
  const schemas = new Schemas();
  const paths: { [path: string]: Json } = {};
  for (const operation of operations) {
    (paths[operation.path] ??= {})[operation.method] = described(operation, schemas);
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "Takhin",
      version: VERSION,
      description: DESCRIPTION,
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: server }],
    tags: [...new Set(operations.map(({ tag }) => tag))].map((name) => ({ name })),
    paths,
    components: { schemas: schemas.components },
  };
}
