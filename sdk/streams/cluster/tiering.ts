/** Tiers the internal topics if a source is tiered, so that a restore from the object store includes the state. */
import {
  enableTiering,
  isTieringRejected,
  TIERING,
  tieringOf,
  UPLOAD_LAG,
} from "../../../client/admin/tiering.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import { describeConfigs, type InternalTopic } from "./topics.ts";

/** The first internal topic must be the topology's. It changes rarely, and a restore needs it to find the others. */
export async function withSourceTiering(
  cluster: ClusterClient,
  sources: readonly string[],
  [topology, ...others]: readonly InternalTopic[],
): Promise<InternalTopic[]> {
  const found = await Promise.all(sources.map((topic) => tieringOf(cluster, topic)));
  const tiering = found.find((each) => each !== null);
  if (tiering === undefined) return [topology, ...others];
  return [
    { ...topology, tiering: { ...tiering, [UPLOAD_LAG]: "0" } },
    ...others.map((topic) => ({ ...topic, tiering })),
  ];
}

/** Tiers the topics that are older than their source's tiering. Returns a warning if the principal may not. */
export async function tierExisting(
  cluster: ClusterClient,
  topics: readonly InternalTopic[],
): Promise<string[]> {
  const inheriting = topics.filter(({ tiering }) => tiering !== undefined);
  const configs = await describeConfigs(cluster, inheriting.map(({ name }) => name));
  // The second config shows that an operator has disabled tiering.
  const untiered = inheriting.filter(({ name }) =>
    [TIERING, "remote.log.delete.on.disable"].every((key) => configs.get(name)![key] !== "true")
  );
  try {
    for (const { name, tiering } of untiered) await enableTiering(cluster, name, tiering!);
    return [];
  } catch (error) {
    // Apache Kafka rejects the first topic, which is compacted, and cannot restore from its store anyway.
    if (isTieringRejected(error)) return [];
    if (codeOf(error) !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw error;
    const names = untiered.map(({ name }) => name).join(", ");
    return [
      `A source topic is tiered, but a restore from the object store would lack ${names}. On Takhin, ` +
      `set ${TIERING}=true on them, or grant the application AlterConfigs on them.`,
    ];
  }
}
