/** Holds answers against the proxy's OpenAPI document. */
import { assert } from "../../../lib/testing/assert.ts";
import type { Answer } from "./proxy_node.ts";

// deno-lint-ignore no-explicit-any -- JSON whose form is what is tested.
type Json = any;

const KINDS: Readonly<Record<string, (value: unknown) => boolean>> = {
  string: (value) => typeof value === "string",
  integer: Number.isInteger,
  boolean: (value) => typeof value === "boolean",
  null: (value) => value === null,
  array: Array.isArray,
  object: (value) => typeof value === "object" && value !== null && !Array.isArray(value),
};

export class Documented {
  constructor(readonly document: Json) {}

  /** Why a value is not as its schema says; undefined where it is. */
  private problem(schema: Json, value: Json, place: string): string | undefined {
    if (schema.$ref !== undefined) {
      return this.problem(
        this.document.components.schemas[schema.$ref.split("/").at(-1)],
        value,
        place,
      );
    }
    if (Array.isArray(schema.type)) {
      const anyOf = schema.type.map((type: string) => ({ ...schema, type }));
      return this.problem({ anyOf }, value, place);
    }
    if (schema.anyOf !== undefined) {
      const problems = schema.anyOf.map((each: Json) => this.problem(each, value, place));
      return problems.includes(undefined) ? undefined : problems[0];
    }
    const { type, items, properties, required = [], additionalProperties } = schema;
    if (type !== undefined && !KINDS[type](value)) return `${place} is no ${type}`;
    if (schema.enum !== undefined && !schema.enum.includes(value)) return `${place}: ${value}`;
    if (type === "array") {
      return value.map((each: Json, i: number) => this.problem(items, each, `${place}[${i}]`))
        .find((each: Json) => each !== undefined);
    }
    if (type !== "object") return undefined;
    const missing = required.find((name: string) => !(name in value));
    if (missing !== undefined) return `${place}.${missing} is missing`;
    for (const [name, inner] of Object.entries(value)) {
      const own = properties?.[name] ?? additionalProperties;
      if (own === undefined || own === false) return `${place}.${name} is not documented`;
      const problem = this.problem(own, inner, `${place}.${name}`);
      if (problem !== undefined) return problem;
    }
  }

  /** The operation for a path below the proxy; literal parts go before others. */
  private operationFor(method: string, path: string): Json {
    const found = Object.keys(this.document.paths).filter((template) => {
      const pattern = template.replace(/[.*+?^$()|[\]\\]/g, "\\$&").replace(/\{\w+\}/g, "[^/]+");
      return new RegExp(`^${pattern}$`).test(path);
    }).sort((a, b) => a.split("{").length - b.split("{").length);
    return this.document.paths[found[0]]?.[method.toLowerCase()];
  }

  /** Fails where the answer is not as the document says. */
  check(method: string, path: string, { status, headers, body }: Answer): void {
    const operation = this.operationFor(method, path.replace(/\?.*/, "").replace(/(?<=.)\/$/, ""));
    if (operation === undefined) {
      return assert(status === 404 || status === 405, `${method} ${path}`);
    }
    const told = operation.responses[status] ?? operation.responses.default;
    if (told.content === undefined) return assert(body === "", `${method} ${path}: has an answer`);
    const type = headers.get("content-type")!;
    const { schema } = told.content[type] ?? Object.values(told.content)[0] as Json;
    // A stream has a line for each record.
    const isStream = path.endsWith("/records") && method === "POST" && Array.isArray(body);
    for (const each of isStream ? body : body === "" ? [] : [body]) {
      const problem = this.problem(schema, each, "the answer");
      assert(problem === undefined, `${method} ${path}: ${problem}`);
    }
  }
}
