/** The topic configs that the produce API checks records against. */
import type { CallerContext } from "../caller_context.ts";
import { entityConfigs } from "../configs.ts";

export interface ProduceConfigs {
  readonly bytesMax: number;
  readonly isCompacted: boolean;
  /** Whether the broker compresses batches that arrive uncompressed. */
  readonly isCompressed: boolean;
}

/** A producer needs no permission to describe configs, and would learn these by producing. */
export async function produceConfigs(
  { serviceHost }: CallerContext,
  name: string,
): Promise<ProduceConfigs> {
  using cluster = serviceHost.internalClient("console");
  const configs = await entityConfigs(cluster, { kind: "topic", name }, serviceHost.config);
  const valueOf = (key: string) => configs.find(({ name }) => name === key)?.value;
  const compression = valueOf("compression.type");
  return {
    bytesMax: Number(valueOf("max.message.bytes") ?? Infinity),
    isCompacted: valueOf("cleanup.policy")?.includes("compact") === true,
    isCompressed: compression !== "producer" && compression !== "uncompressed",
  };
}
