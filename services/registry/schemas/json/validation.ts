/** Validates data against a schema. This is the only module that imports `ajv`. */
import {
  _,
  Ajv2020,
  type CodeKeywordDefinition,
  type ErrorObject,
  Name,
  type ValidateFunction,
} from "ajv/dist/2020.js";
import addFormats from "ajv-formats";
import type { JsonNode } from "../../../../lib/text/json_tree.ts";
import { SchemaDataError } from "../parsed_schema.ts";
import type { SchemaDocuments } from "./documents.ts";
import { Identities } from "./identities.ts";
import { type Patterns, PatternStepsError } from "./patterns.ts";
import { DEFINITION_PREFIX, type PortableSchema, toPlain, writePortable } from "./portable.ts";

/** Tests compare the replaced keywords with the built-in ones. */
export { Ajv2020 };

/** Returns the data as a plain value. Throws `SchemaDataError` if it is invalid. */
export type Validate = (data: JsonNode) => unknown;
type FindDuplicate = (array: unknown) => [number, number] | null;

function describe({ instancePath, message, params, keyword }: ErrorObject): string {
  const location = instancePath === "" ? "the data" : instancePath;
  const { allowedValues, additionalProperty, unevaluatedProperty, allowedValue } = params;
  const name = additionalProperty ?? unevaluatedProperty;
  if (name !== undefined) {
    return `${location} has ${JSON.stringify(name)}, which the schema does not allow`;
  }
  if (keyword === "const") return `${location} must be ${JSON.stringify(allowedValue)}`;
  if (keyword !== "enum") return `${location} ${message}`;
  return `${location} must be one of ${JSON.stringify(allowedValues).slice(1, -1).slice(0, 200)}`;
}

function createAjv(patterns: Patterns, useDefaults: boolean, find: FindDuplicate): Ajv2020 {
  // Ajv treats patterns with the same `toString()` as one.
  const regExp = (source: string) => {
    const pattern = patterns.get(source);
    return { test: (text: string) => pattern.test(text), toString: () => source };
  };
  const ajv = new Ajv2020({
    strict: false,
    inlineRefs: false,
    meta: false,
    validateSchema: false,
    logger: false,
    useDefaults,
    ownProperties: true,
    // In floating point, 0.3 is not an exact multiple of 0.1.
    multipleOfPrecision: 9,
    code: {
      // This pass slows down compilation, and V8 optimizes the code anyway.
      optimize: false,
      regExp: Object.assign(regExp, { code: "" }),
    },
  });
  addFormats.default(ajv);
  patchPatternProperties(ajv);
  // The built-in keyword compares every pair of items, and rounds their numbers.
  const uniqueItems = ajv.getKeyword("uniqueItems") as CodeKeywordDefinition;
  ajv.removeKeyword("uniqueItems").addKeyword({
    ...uniqueItems,
    before: "maxContains",
    code(context) {
      const { gen, data, schema } = context;
      if (!schema) return;
      const pair = gen.const("pair", _`${gen.scopeValue("func", { ref: find })}(${data})`);
      context.setParams({ j: _`${pair}[0]`, i: _`${pair}[1]` });
      context.fail(pair);
    },
  });
  return ajv;
}

/**
 * Ajv 8.20 leaves its set of evaluated properties undefined after a failed branch of `anyOf`, `oneOf` or `if`,
 * and `patternProperties` then throws a `TypeError` when it adds to that set.
 */
function patchPatternProperties(ajv: Ajv2020): void {
  const builtIn = ajv.getKeyword("patternProperties") as CodeKeywordDefinition;
  ajv.removeKeyword("patternProperties").addKeyword({
    ...builtIn,
    before: "dependentRequired",
    code(context) {
      const { props } = context.it;
      if (props instanceof Name) context.gen.assign(props, _`${props} || {}`);
      builtIn.code(context);
    },
  });
}

/** Throws `SchemaDataError` if `compile` overflows the stack. */
function withDepthCheck<T>(compile: () => T): T {
  try {
    return compile();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new SchemaDataError("the schema is nested too deeply to validate data");
  }
}

/** A custom keyword, which reports its errors in a property of the function. */
interface Keyword {
  (
    value: string,
    data: unknown,
    parent: unknown,
    context: Parameters<ValidateFunction>[1],
  ): boolean;
  errors?: ErrorObject[];
}

const ROOT_KEY = "root";

/**
 * Compiles each definition when data first reaches it. Compiling all of a large schema takes seconds, and a
 * record uses only a small part.
 */
class Definitions {
  readonly #compiled = new Map<string, ValidateFunction>();
  readonly #lazy: Ajv2020;
  #eager: Ajv2020 | undefined;

  constructor(readonly schema: PortableSchema, readonly createAjv: () => Ajv2020) {
    const follow: Keyword = (reference, data, _parent, context) => {
      const validate = this.get(reference);
      const isValid = validate(data, context);
      follow.errors = validate.errors ?? undefined;
      return isValid;
    };
    this.#lazy = createAjv().removeKeyword("$ref").addKeyword({
      keyword: "$ref",
      // The position of the built-in keyword, which determines the error that is reported first.
      before: "type",
      // One function serves all references, because compile time is quadratic in the number of functions.
      validate: follow,
    });
  }

  get(reference: string): ValidateFunction {
    let validate = this.#compiled.get(reference);
    if (validate === undefined) this.#compiled.set(reference, validate = this.#compile(reference));
    return validate;
  }

  #compile(reference: string): ValidateFunction {
    const definition = this.schema.$defs[reference.slice(DEFINITION_PREFIX.length)];
    if (!/"unevaluated(?:Items|Properties)":/.test(JSON.stringify(definition))) {
      return withDepthCheck(() => this.#lazy.compile(definition));
    }
    // These keywords depend on what the referenced schemas evaluate, which only the built-in `$ref` tracks.
    this.#eager ??= this.createAjv().addSchema(this.schema, ROOT_KEY);
    return withDepthCheck(() => this.#eager!.getSchema(ROOT_KEY + reference) as ValidateFunction);
  }
}

/** With `useDefaults`, the validator adds missing properties to its result. `uniqueItems` ignores them. */
export function createValidator(
  documents: SchemaDocuments,
  patterns: Patterns,
  useDefaults: boolean,
): Validate {
  const schema = withDepthCheck(() => writePortable(documents));
  const arrays = new Map<unknown, JsonNode[]>();
  // Nested arrays share the identities, so that each value is visited once.
  let identities: Identities | null = null;
  const find: FindDuplicate = (array) =>
    (identities ??= new Identities()).findDuplicate(arrays.get(array) ?? []);
  const validate = new Definitions(schema, () => createAjv(patterns, useDefaults, find))
    .get(schema.$ref);
  return (data) => {
    try {
      const plain = toPlain(data, arrays);
      if (validate(plain)) return plain;
    } catch (error) {
      if (error instanceof PatternStepsError) {
        throw new SchemaDataError(`failed to match a schema pattern: ${error.message}`);
      }
      if (error instanceof RangeError) throw new SchemaDataError("the data is nested too deeply");
      throw error;
    } finally {
      arrays.clear();
      identities = null;
    }
    throw new SchemaDataError(describe(validate.errors![0]));
  };
}
