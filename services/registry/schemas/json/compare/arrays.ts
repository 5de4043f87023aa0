/** Arrays. */
import type { ArrayNode, SchemaNode } from "../model.ts";
import { below, type Comparison, type Finding } from "./comparison.ts";
import { compareRest, compareUnevaluated } from "./rest.ts";
import { compareBound } from "./scalars.ts";

export function compareArrays(
  comparison: Comparison,
  original: ArrayNode,
  update: ArrayNode,
): readonly Finding[] {
  const findings: Finding[] = [];
  if (update.items !== undefined) {
    const says = "has a schema in the %reader schema, and may be anything in the %writer one";
    findings.push(
      ...below(
        "items",
        original.items === undefined
          ? comparison.finding("SCHEMA_ADDED", "", says)
          : comparison.compare(original.items, update.items),
      ),
    );
  }
  const length = Math.max(original.prefixItems.length, update.prefixItems.length);
  for (let i = 0; i < length; i++) {
    findings.push(...below(`items/${i}`, compareItem(comparison, original, update, i)));
  }
  findings.push(
    ...compareRest(
      comparison,
      "additionalItems",
      original.additionalItems,
      update.additionalItems,
    ),
    ...compareUnevaluated(
      comparison,
      "unevaluatedItems",
      original.unevaluatedItems,
      update.unevaluatedItems,
    ),
    ...compareBound(comparison, "maxItems", "upper", original.maxItems, update.maxItems),
    ...compareBound(comparison, "minItems", "lower", original.minItems, update.minItems),
  );
  if (update.uniqueItems && !original.uniqueItems) {
    const says = "is true in the %reader schema, and in the %writer one items may repeat";
    findings.push(...comparison.finding("UNIQUE_ITEMS_ADDED", "uniqueItems", says));
  }
  return [
    ...findings,
    ...compareBound(comparison, "maxContains", "upper", original.maxContains, update.maxContains),
    ...compareBound(comparison, "minContains", "lower", original.minContains, update.minContains),
  ];
}

/** One of the items that have a schema each. */
function compareItem(
  comparison: Comparison,
  original: ArrayNode,
  update: ArrayNode,
  index: number,
): readonly Finding[] {
  const [before, after] = [original.prefixItems[index], update.prefixItems[index]];
  if (before !== undefined && after !== undefined) return comparison.compare(before, after);
  const isAdded = before === undefined;
  const rest = isAdded ? original : update;
  if (isOpen(rest)) {
    if (!isAdded || after.kind === "any") return [];
    const says = "has a schema in the %reader schema, and may be anything in the %writer one";
    return comparison.finding("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", "", says);
  }
  const covering = coveringSchema(rest);
  if (covering !== undefined) {
    const found = isAdded
      ? comparison.compare(covering, after)
      : comparison.compare(before, covering);
    if (found.length === 0) return [];
    const says = "does not take in the %reader schema what the %writer one has there";
    const kind = isAdded ? "ADDED" : "REMOVED";
    return [
      ...found,
      ...comparison.finding(`ITEM_${kind}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`, "", says),
    ];
  }
  if (isAdded || before.kind === "never") return [];
  const says = "is gone from the %reader schema, which allows no further items";
  return comparison.finding("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", "", says);
}

/** Whether there may be anything after the items that are named. */
function isOpen(node: ArrayNode): boolean {
  return node.additionalItems === undefined && (node.unevaluatedItems?.kind ?? "any") === "any";
}

/** What the items after these have to be; undefined where there are none. */
function coveringSchema(node: ArrayNode): SchemaNode | undefined {
  if (node.additionalItems !== undefined) return node.additionalItems || undefined;
  return node.unevaluatedItems?.kind === "never" ? undefined : node.unevaluatedItems;
}
