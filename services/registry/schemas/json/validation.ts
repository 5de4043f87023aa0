/** Validates data against a schema. This is the only module that imports `ajv`. */
import { Ajv2020, type ErrorObject } from "ajv/dist/2020.js";
import addFormats from "ajv-formats";
import { SchemaDataError } from "../parsed_schema.ts";
import type { SchemaDocuments } from "./documents.ts";
import { type Patterns, PatternStepsError } from "./patterns.ts";
import { writePortable } from "./portable.ts";

/** Throws `SchemaDataError` if the data is invalid. */
export type Validate = (data: unknown) => void;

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

function compile(ajv: Ajv2020, documents: SchemaDocuments) {
  try {
    return ajv.compile(writePortable(documents));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new SchemaDataError("the schema is nested too deeply to validate data");
  }
}

/** With `useDefaults`, the validator adds missing properties to the data while it checks it. */
export function createValidator(
  documents: SchemaDocuments,
  patterns: Patterns,
  useDefaults: boolean,
): Validate {
  const ajv = new Ajv2020({
    strict: false,
    inlineRefs: false,
    validateSchema: false,
    logger: false,
    useDefaults,
    ownProperties: true,
    // In floating point, 0.3 is not an exact multiple of 0.1.
    multipleOfPrecision: 9,
    code: {
      regExp: Object.assign((source: string) => patterns.get(source), { code: "" }) as never,
    },
  });
  addFormats.default(ajv);
  const validate = compile(ajv, documents);
  return (data) => {
    try {
      if (validate(data)) return;
    } catch (error) {
      if (error instanceof PatternStepsError) {
        throw new SchemaDataError(`failed to match a schema pattern: ${error.message}`);
      }
      if (error instanceof RangeError) throw new SchemaDataError("the data is nested too deeply");
      throw error;
    }
    throw new SchemaDataError(describe(validate.errors![0]));
  };
}
