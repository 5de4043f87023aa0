/** Extends masking rules to the topics that hold copies of a masked topic's data. */
import { type ConfigKeys, list } from "../define.ts";
import { appliesToTopic, type Mask } from "../mask_fields.ts";
import { listOf } from "../parse.ts";

export const MASKING_TOPIC_CONFIGS = {
  "takhin.mask.sources": list("", {
    doc: "Topics whose rules in takhin.mask.fields also apply to this topic, or * for all. " +
      "It is set automatically on changelog and repartition topics.",
    internal: true,
  }),
} as const satisfies ConfigKeys;

/** The value of `takhin.mask.sources` by topic. It is replaced on each change, so its identity is a cache key. */
export type MaskSources = ReadonlyMap<string, string>;

/** The copies by a rule's topic pattern. */
const cache = new WeakMap<MaskSources, Map<string, string[]>>();

/** Includes copies of copies. */
function copiesOf(mask: Mask, maskSources: MaskSources): string[] {
  const found = new Set<string>();
  const bySource = new Map<string, string[]>();
  for (const [copy, sources] of maskSources) {
    for (const source of listOf(sources)) {
      if (source === "*" || appliesToTopic(mask, source)) found.add(copy);
      else if (bySource.has(source)) bySource.get(source)!.push(copy);
      else if (maskSources.has(source)) bySource.set(source, [copy]);
    }
  }
  for (const topic of found) bySource.get(topic)?.forEach((copy) => found.add(copy));
  return [...found];
}

/** Calls `sourcesOf` only if a rule names a topic. */
export function withCopies(masks: readonly Mask[], sourcesOf: () => MaskSources): readonly Mask[] {
  return masks.map((mask) => {
    if (mask.topic === null) return mask;
    const sources = sourcesOf();
    if (!cache.has(sources)) cache.set(sources, new Map());
    const copies = cache.get(sources)!;
    if (!copies.has(mask.topic)) copies.set(mask.topic, copiesOf(mask, sources));
    return { ...mask, copies: copies.get(mask.topic) };
  });
}
