/** The topic configs that the produce API checks records against. */
import type { CallerContext } from "../caller_context.ts";
import { leaderConfigs } from "../config_comparison.ts";

export interface ProduceConfigs {
  readonly bytesMax: number;
  readonly isCompacted: boolean;
  /** Whether the leader may compress batches that arrive uncompressed. True if unknown. */
  readonly isCompressed: boolean;
}

function strictest(leaders: readonly (Readonly<Record<string, string>> | null)[]): ProduceConfigs {
  const known = [...new Set(leaders)].filter((configs) => configs !== null);
  const valuesOf = (key: string) => known.map((configs) => configs[key]);
  return {
    bytesMax: Math.min(...valuesOf("max.message.bytes").map(Number)),
    isCompacted: valuesOf("cleanup.policy").some((policy) => policy.includes("compact")),
    isCompressed: leaders.includes(null) ||
      valuesOf("compression.type").some((type) => type !== "producer" && type !== "uncompressed"),
  };
}

/**
 * Returns a lookup by partition. A record without a partition may go to any leader, so it must satisfy
 * them all. A producer needs no permission to describe configs, and would learn these by producing.
 */
export async function produceConfigs(
  { serviceHost }: CallerContext,
  name: string,
): Promise<(partition: number | null) => ProduceConfigs> {
  const leaders = await leaderConfigs(serviceHost, name);
  const ofAny = strictest(leaders);
  const byPartition = leaders.map((configs) => strictest([configs]));
  return (partition) => partition === null ? ofAny : byPartition[partition] ?? ofAny;
}
