/** Lets the topics that an application writes accept the records that its sources accept. */
import { describeInherited, inheritConfigs } from "../../../client/admin/derived_topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { type DescribedTopic, SIZE_LIMIT } from "../../../protocol/derived_topic.ts";

/** The allowance for a new key, a window's key suffix and the header of an ordered repartition. */
const HEADROOM_BYTES = 64 * 1024;
const LIMIT_BYTES_MAX = 0x7fffffff;

/** It is 0 if the principal lacks DescribeConfigs. */
function limitOf({ overrides, defaultSizeLimit }: DescribedTopic): number {
  return Number(overrides[SIZE_LIMIT] ?? defaultSizeLimit ?? 0);
}

/** Returns the sources of a topic whose records are larger than the input records. */
export function withHeadroom(sources: readonly DescribedTopic[]): DescribedTopic[] {
  return sources.map((source) => {
    const limit = Math.min(limitOf(source) + HEADROOM_BYTES, LIMIT_BYTES_MAX);
    return { ...source, overrides: { ...source.overrides, [SIZE_LIMIT]: String(limit) } };
  });
}

/**
 * If a source has a raised limit, gives it to the output topics that this start created. Returns a warning for each
 * written topic whose limit is still lower.
 */
export async function alignSizeLimits(
  cluster: ClusterClient,
  sources: readonly DescribedTopic[],
  written: readonly string[],
  newOutputs: readonly string[],
): Promise<string[]> {
  const [largest] = sources.toSorted((a, b) => limitOf(b) - limitOf(a));
  if (largest === undefined || limitOf(largest) <= (largest.defaultSizeLimit ?? 0)) return [];
  const needed = limitOf(largest);
  const sizeOnly = { ...largest, overrides: { [SIZE_LIMIT]: String(needed) }, lacksMasking: true };
  const warnings = written.map(async (name) => {
    if (newOutputs.includes(name)) {
      const denied = await inheritConfigs(cluster, "state", [sizeOnly], name);
      if (!(SIZE_LIMIT in denied)) return [];
    }
    const limit = limitOf(await describeInherited(cluster, name));
    return limit === 0 || limit >= needed ? [] : [
      `Topic ${name} has a lower size limit than source topic ${largest.name}, so a large record ` +
      `can stop the application. Set ${SIZE_LIMIT}=${needed} on it.`,
    ];
  });
  return (await Promise.all(warnings)).flat();
}
