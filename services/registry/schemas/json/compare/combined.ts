/** `allOf`, `anyOf` and `oneOf`. */
import type { CombinedNode, SchemaNode } from "../model.ts";
import { below, type Comparison, type Finding } from "./comparison.ts";

/** The parts by what they say. Those that say the same count once. */
function distinct({ identities }: Comparison, { parts }: CombinedNode): Map<string, SchemaNode> {
  const keyOf = ({ source: [keyword, raw] }: SchemaNode) => `${keyword} ${identities.of(raw)}`;
  return new Map(parts.map((part) => [keyOf(part), part]));
}

/** Whether a combination may become the other with the same parts, or more. */
function mayBecome(original: CombinedNode, update: CombinedNode): boolean {
  const [isSingle, becomesSingle] = [original, update].map(({ parts }) => parts.length === 1);
  return original.criterion === update.criterion || update.criterion === "anyOf" ||
    isSingle && (becomesSingle || update.criterion === "oneOf") ||
    becomesSingle && original.criterion === "allOf";
}

export function compareCombined(
  comparison: Comparison,
  original: CombinedNode,
  update: CombinedNode,
): readonly Finding[] {
  if (!mayBecome(original, update)) {
    const says =
      `is ${update.criterion} in the %reader schema, and ${original.criterion} in the %writer one`;
    return comparison.finding("COMBINED_TYPE_CHANGED", "", says);
  }
  const [before, after] = [distinct(comparison, original), distinct(comparison, update)];
  const findings: Finding[] = [];
  if (before.size < after.size && update.criterion === "allOf") {
    const says = `asks for ${after.size} schemas together in the %reader schema, ` +
      `and for ${before.size} in the %writer one`;
    findings.push(...comparison.finding("PRODUCT_TYPE_EXTENDED", "", says));
  }
  if (before.size > after.size && original.criterion !== "allOf") {
    const says = `has ${after.size} alternatives in the %reader schema, ` +
      `and ${before.size} in the %writer one`;
    findings.push(...comparison.finding("SUM_TYPE_NARROWED", "", says));
  }
  const lonely = withoutPartner(comparison, before, after);
  if (lonely.length > Math.max(0, before.size - after.size)) {
    const place = `${original.criterion}/${[...before.values()].indexOf(lonely[0])}`;
    const [reason] = below(place, closest(comparison, lonely[0], [...after.values()]));
    const says = "has a part in the %writer schema that no part of the %reader one takes";
    const found = comparison.finding("COMBINED_TYPE_SUBSCHEMAS_CHANGED", "", says);
    findings.push(...found.map((each) => ({ ...each, cause: reason?.cause ?? reason })));
  }
  return findings;
}

/** The reasons against the part that differs the least, as that is most likely the one that was meant. */
function closest(
  comparison: Comparison,
  part: SchemaNode,
  others: readonly SchemaNode[],
): readonly Finding[] {
  const same = others.filter(({ kind }) => kind === part.kind);
  const reasons = same.map((other) => comparison.compare(part, other));
  return reasons.sort((a, b) => a.length - b.length)[0] ?? [];
}

/** Gives as many parts as possible a partner that takes them, each another one. Returns those without. */
function withoutPartner(
  comparison: Comparison,
  before: ReadonlyMap<string, SchemaNode>,
  after: ReadonlyMap<string, SchemaNode>,
): SchemaNode[] {
  const partOf = new Map<SchemaNode, SchemaNode>();
  const partnerOf = new Map<SchemaNode, SchemaNode>();
  const same = new Map([...before].map(([key, part]) => [part, after.get(key)]));
  /** Who takes a part. Most often that is the part that says the same, and no other is looked at. */
  function* partners(part: SchemaNode): Generator<SchemaNode> {
    const first = same.get(part);
    if (first !== undefined && comparison.takes(part, first)) yield first;
    for (const other of after.values()) {
      comparison.step();
      if (other !== first && comparison.takes(part, other)) yield other;
    }
  }
  for (const start of before.values()) {
    // Looks for a free partner, breadth first, where others could take another one instead.
    const cameFrom = new Map<SchemaNode, SchemaNode>();
    const queue = [start];
    let free: SchemaNode | undefined;
    for (let i = 0; i < queue.length && free === undefined; i++) {
      for (const partner of partners(queue[i])) {
        if (cameFrom.has(partner)) continue;
        cameFrom.set(partner, queue[i]);
        const owner = partOf.get(partner);
        if (owner === undefined) {
          free = partner;
          break;
        }
        queue.push(owner);
      }
    }
    while (free !== undefined) {
      const part: SchemaNode = cameFrom.get(free)!;
      const given = partnerOf.get(part);
      partnerOf.set(part, free);
      partOf.set(free, part);
      free = given;
    }
  }
  return [...before.values()].filter((part) => !partnerOf.has(part));
}
