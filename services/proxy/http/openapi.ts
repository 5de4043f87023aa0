/** The OpenAPI 3.1 document of the proxy, made of its routes. */
import { VERSION } from "../../../lib/version.ts";
import type { Method, Operation, Route } from "./app.ts";
import { JSON_TYPE } from "./media_types.ts";
import { object, type Schema, TEXT, titled, WHOLE } from "./schemas.ts";

const DESCRIPTION = `Records by HTTP, in the two versions of the API of Confluent's REST proxy.

Whatever is refused is told as \`{"error_code": ..., "message": ...}\`; the first three digits of the code are the
status. In a stream of answers, whose status is 200, look at the \`error_code\` of each line.`;

const ERROR = titled("Error", object({ error_code: WHOLE, message: TEXT }));

type Json = { [key: string]: unknown };

/** Schemas with a title are put aside, and referred to. */
class Components {
  readonly schemas: Json = {};

  refer(schema: Schema): Json {
    const { title, properties, items, additionalProperties, anyOf, ...others } = schema;
    const referred: Json = { ...others };
    if (properties !== undefined) {
      referred.properties = Object.fromEntries(
        Object.entries(properties).map(([name, inner]) => [name, this.refer(inner)]),
      );
    }
    if (items !== undefined) referred.items = this.refer(items);
    if (additionalProperties !== undefined) {
      referred.additionalProperties = this.refer(additionalProperties);
    }
    if (anyOf !== undefined) referred.anyOf = anyOf.map((inner) => this.refer(inner));
    if (title === undefined) return referred;
    this.schemas[title] = referred;
    return { $ref: `#/components/schemas/${title}` };
  }

  /** The same in each of some media types. */
  content(types: readonly string[], schema: Schema): Json {
    return Object.fromEntries(types.map((type) => [type, { schema: this.refer(schema) }]));
  }
}

/** `/topics/:topic` as `/topics/{topic}`. */
export function openApiPath(path: string): string {
  return path.replace(/\/:(\w+)/g, "/{$1}");
}

function capital(word: string): string {
  return word[0].toUpperCase() + word.slice(1);
}

/** `getV3ClustersByClusterTopics` for `GET /v3/clusters/{cluster}/topics`. */
function operationId(method: Method, path: string): string {
  const words = path.split(/[/:.-]+/).filter((word) => word !== "").map((word) =>
    word.startsWith("{") ? `By${capital(word.slice(1, -1))}` : capital(word)
  );
  return method.toLowerCase() + (words.join("") || "Root");
}

function described(method: Method, path: string, operation: Operation, components: Components) {
  const { summary, query = {}, takes, gives, status, orGives = {}, understands = [], answers } =
    operation;
  const named = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
  const parameters = [
    ...named.map((name) => ({ name, in: "path", required: true, schema: TEXT })),
    ...Object.entries(query).map(([name, { description, ...schema }]) => ({
      name,
      in: "query",
      ...(description === undefined ? {} : { description }),
      schema,
    })),
  ];
  const body = takes && { content: components.content(understands, takes) };
  const done = (schema?: Schema) =>
    schema === undefined
      ? { description: "Done" }
      : { description: "Done", content: components.content(answers, schema) };
  return {
    tags: [path.startsWith("/v3/") ? "Version 3" : "Version 2"],
    operationId: operationId(method, path),
    summary,
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: body }),
    responses: {
      [status ?? (gives === undefined ? 204 : 200)]: done(gives),
      ...Object.fromEntries(Object.entries(orGives).map(([other, own]) => [other, done(own)])),
      default: { description: "Refused", content: components.content([answers[0]], ERROR) },
    },
  };
}

/** `server` is where the proxy is, as the client calls it. */
export function openApiDocument(routes: readonly Route[], server: string): Json {
  const components = new Components();
  const paths = routes.map(([route, operations]) => {
    const path = openApiPath(route);
    const methods = Object.entries(operations).map(([method, operation]) => [
      method.toLowerCase(),
      described(method as Method, path, operation, components),
    ]);
    return [path, Object.fromEntries(methods)];
  });
  return {
    openapi: "3.1.0",
    info: { title: "Takhin's REST proxy", version: VERSION, description: DESCRIPTION },
    servers: [{ url: server }],
    paths: Object.fromEntries(paths),
    components: { schemas: components.schemas },
  };
}

/** Where the document is, which has the other routes. */
export function documentRoute(routes: readonly Route[]): Route {
  const answers = [JSON_TYPE];
  return ["/openapi.json", {
    GET: { answers, summary: "", run: ({ links }) => openApiDocument(routes, links.root) },
  }];
}
