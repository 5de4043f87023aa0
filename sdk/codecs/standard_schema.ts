/** Validation with a Standard Schema (https://standardschema.dev). */
import type { StandardSchema } from "../codecs.d.ts";
import { describe, formatPath } from "./describe.ts";

const ISSUES_SHOWN_MAX = 5;

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[];
}

interface Result {
  readonly value?: unknown;
  readonly issues?: readonly Issue[];
}

function formatIssue({ message, path = [] }: Issue): string {
  const keys = Array.from(path, (step) => typeof step === "object" ? step.key : step);
  return `${formatPath(keys)}: ${message}`;
}

/** Returns a function that returns the schema's output, or throws `TypeError`, whose message ends with `advice`. */
export function validatorOf<T>(schema: StandardSchema<T>, advice = ""): (value: unknown) => T {
  const standard = schema?.["~standard"];
  if (standard?.version !== 1 || typeof standard.validate !== "function") {
    throw new TypeError(
      `Expected a Standard Schema, but got ${describe(schema)}: ` +
        "use Zod 3.24 or later, Valibot or ArkType",
    );
  }
  return (value) => {
    const result = standard.validate(value) as Result | Promise<Result>;
    if ("then" in result) {
      // The error below reports the problem. A rejection as well would end the process.
      result.then(undefined, () => {});
      throw new TypeError(
        "The schema returned a promise, but codecs are synchronous: move asynchronous checks " +
          "to mapAsync, and do not throw in a refinement or a transform",
      );
    }
    if (result.issues === undefined) return result.value as T;
    const shown = Array.from(result.issues).slice(0, ISSUES_SHOWN_MAX).map(formatIssue);
    const omitted = result.issues.length - shown.length;
    if (omitted > 0) shown.push(`and ${omitted} more`);
    throw new TypeError(`The value does not match the schema: ${shown.join("; ")}${advice}`);
  };
}
