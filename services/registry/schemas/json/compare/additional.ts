/** Compatibility rules for additional and unevaluated properties and items. */
import type { SchemaNode } from "../model.ts";
import { type Comparison, type Finding, prefixPaths } from "./comparison.ts";
import { kindOf } from "./scalars.ts";

/**
 * Compares `additionalProperties` or `additionalItems`. False allows none, and undefined allows
 * any.
 */
export function compareAdditional(
  comparison: Comparison,
  keyword: string,
  original: SchemaNode | false | undefined,
  update: SchemaNode | false | undefined,
): readonly Finding[] {
  if (update === undefined || original === false) return [];
  if (update === false) {
    const description = "are allowed by the %writer schema but not by the %reader schema";
    return comparison.finding(`${kindOf(keyword)}_REMOVED`, keyword, description);
  }
  if (original !== undefined) return prefixPaths(keyword, comparison.compare(original, update));
  const description =
    "have a schema in the %reader schema but are unconstrained in the %writer schema";
  return comparison.finding(`${kindOf(keyword)}_NARROWED`, keyword, description);
}

/** `unevaluatedProperties` and `unevaluatedItems`. */
export function compareUnevaluated(
  comparison: Comparison,
  keyword: string,
  original: SchemaNode | undefined,
  update: SchemaNode | undefined,
): readonly Finding[] {
  if (update === undefined || original?.kind === "never") return [];
  if (update.kind === "never") {
    const description = "are allowed by the %writer schema but not by the %reader schema";
    return comparison.finding(`${kindOf(keyword)}_REMOVED`, keyword, description);
  }
  if (original !== undefined && (original.kind !== "any" || update.kind === "any")) {
    return prefixPaths(keyword, comparison.compare(original, update));
  }
  const description =
    "have a schema in the %reader schema but are unconstrained in the %writer schema";
  return comparison.finding(`${kindOf(keyword)}_NARROWED`, keyword, description);
}
