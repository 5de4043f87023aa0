/** Validates responses against the proxy's OpenAPI document. */
import { assert } from "../../../lib/testing/assert.ts";
import type { ProxyResponse } from "./proxy_node.ts";

// deno-lint-ignore no-explicit-any -- the shape of this JSON is what is being tested.
type Json = any;

const TYPE_CHECKS: Readonly<Record<string, (value: unknown) => boolean>> = {
  string: (value) => typeof value === "string",
  integer: Number.isInteger,
  boolean: (value) => typeof value === "boolean",
  null: (value) => value === null,
  array: Array.isArray,
  object: (value) => typeof value === "object" && value !== null && !Array.isArray(value),
};

export class OpenApiValidator {
  constructor(readonly document: Json) {}

  /** Returns how a value violates its schema, or undefined if it is valid. */
  private problem(schema: Json, value: Json, location: string): string | undefined {
    if (schema.$ref !== undefined) {
      return this.problem(
        this.document.components.schemas[schema.$ref.split("/").at(-1)],
        value,
        location,
      );
    }
    if (Array.isArray(schema.type)) {
      const anyOf = schema.type.map((type: string) => ({ ...schema, type }));
      return this.problem({ anyOf }, value, location);
    }
    if (schema.anyOf !== undefined) {
      const problems = schema.anyOf.map((each: Json) => this.problem(each, value, location));
      return problems.includes(undefined) ? undefined : problems[0];
    }
    const { type, items, properties, required = [], additionalProperties } = schema;
    if (type !== undefined && !TYPE_CHECKS[type](value)) {
      return `${location} is not of type ${type}`;
    }
    if (schema.enum !== undefined && !schema.enum.includes(value)) return `${location}: ${value}`;
    if (type === "array") {
      return value.map((each: Json, i: number) => this.problem(items, each, `${location}[${i}]`))
        .find((each: Json) => each !== undefined);
    }
    if (type !== "object") return undefined;
    const missing = required.find((name: string) => !(name in value));
    if (missing !== undefined) return `${location}.${missing} is missing`;
    for (const [name, inner] of Object.entries(value)) {
      const propertySchema = properties?.[name] ?? additionalProperties;
      if (propertySchema === undefined || propertySchema === false) {
        return `${location}.${name} is not documented`;
      }
      const problem = this.problem(propertySchema, inner, `${location}.${name}`);
      if (problem !== undefined) return problem;
    }
  }

  /** Returns the operation for a path. Literal segments take precedence over parameters. */
  private operationFor(method: string, path: string): Json {
    const found = Object.keys(this.document.paths).filter((template) => {
      const pattern = template.replace(/[.*+?^$()|[\]\\]/g, "\\$&").replace(/\{\w+\}/g, "[^/]+");
      return new RegExp(`^${pattern}$`).test(path);
    }).sort((a, b) => a.split("{").length - b.split("{").length);
    return this.document.paths[found[0]]?.[method.toLowerCase()];
  }

  /** Asserts that a response matches the document. */
  check(method: string, path: string, { status, headers, body }: ProxyResponse): void {
    const operation = this.operationFor(method, path.replace(/\?.*/, "").replace(/(?<=.)\/$/, ""));
    if (operation === undefined) {
      return assert(status === 404 || status === 405, `${method} ${path}`);
    }
    const declared = operation.responses[status] ?? operation.responses.default;
    if (declared.content === undefined) {
      return assert(body === "", `${method} ${path}: unexpected body`);
    }
    const type = headers.get("content-type")!;
    const { schema } = declared.content[type] ?? Object.values(declared.content)[0] as Json;
    // A stream has a line for each record.
    const isStream = path.endsWith("/records") && method === "POST" && Array.isArray(body);
    for (const each of isStream ? body : body === "" ? [] : [body]) {
      const problem = this.problem(schema, each, "response");
      assert(problem === undefined, `${method} ${path}: ${problem}`);
    }
  }
}
