/** What is said of properties and items that a schema does not name. */
import type { SchemaNode } from "../model.ts";
import { below, type Comparison, type Finding } from "./comparison.ts";
import { kindOf } from "./scalars.ts";

/** `additionalProperties` and `additionalItems`: false for none, undefined for any. */
export function compareRest(
  comparison: Comparison,
  keyword: string,
  original: SchemaNode | false | undefined,
  update: SchemaNode | false | undefined,
): readonly Finding[] {
  if (update === undefined || original === false) return [];
  if (update === false) {
    const says = "are not allowed by the %reader schema, and by the %writer one they are";
    return comparison.finding(`${kindOf(keyword)}_REMOVED`, keyword, says);
  }
  if (original !== undefined) return below(keyword, comparison.compare(original, update));
  const says = "have a schema in the %reader schema, and may be anything in the %writer one";
  return comparison.finding(`${kindOf(keyword)}_NARROWED`, keyword, says);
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
    const says = "are not allowed by the %reader schema, and by the %writer one they are";
    return comparison.finding(`${kindOf(keyword)}_REMOVED`, keyword, says);
  }
  if (original !== undefined && (original.kind !== "any" || update.kind === "any")) {
    return below(keyword, comparison.compare(original, update));
  }
  const says = "have a schema in the %reader schema, and may be anything in the %writer one";
  return comparison.finding(`${kindOf(keyword)}_NARROWED`, keyword, says);
}
