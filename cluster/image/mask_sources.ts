/** Indexes the topics that inherit masking rules. */
import type { MaskSources } from "../../config/topic/mask_sources.ts";
import { MASK_SOURCES } from "../../protocol/derived_topic.ts";
import { configResourceOf, ConfigResourceType, type MetadataImage } from "./metadata_image.ts";

const cache = new WeakMap<MetadataImage["configs"], MaskSources>();

export function maskSourcesOf({ configs }: MetadataImage): MaskSources {
  const cached = cache.get(configs);
  if (cached !== undefined) return cached;
  const sources = new Map<string, string>();
  for (const [key, values] of configs) {
    if (!values.has(MASK_SOURCES)) continue;
    const { type, name } = configResourceOf(key);
    if (type === ConfigResourceType.TOPIC) sources.set(name, values.get(MASK_SOURCES)!);
  }
  cache.set(configs, sources);
  return sources;
}
