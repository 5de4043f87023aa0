/** Carries the source topics' configs over to the topics that hold copies of their data. */
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import {
  inheritConfigs,
  type VisibleTopic,
  withSupportedConfigs,
} from "../../../client/admin/derived_topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import {
  type CopyKind,
  derivedConfigs,
  type DescribedTopic,
  ENCRYPTION,
  isEncrypted,
  MASK_SOURCES,
  TIERING,
  UPLOAD_LAG,
} from "../../../protocol/derived_topic.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";

/** `alignSizeLimits` warns of a low size limit. */
const CONSEQUENCES: Readonly<Record<string, string>> = {
  [ENCRYPTION]: "may store data from an encrypted source as plaintext",
  [MASK_SOURCES]: "lacks the field masking of its sources",
  [TIERING]: "would be missing from a restore from the object store",
};

/**
 * The topology's topic holds no data of the sources, so it inherits only tiering. It changes rarely, and a restore
 * needs it to find the other topics, so it is uploaded immediately.
 */
export function topologySources(sources: readonly DescribedTopic[]): DescribedTopic[] {
  return sources.filter(({ overrides }) => overrides[TIERING] === "true").map(({ name }) => ({
    name,
    overrides: { [TIERING]: "true", [UPLOAD_LAG]: "0" },
    lacksMasking: true,
  }));
}

/** Updates an existing topic. Returns warnings if the principal may not. */
export async function updateExisting(
  cluster: ClusterClient,
  kind: CopyKind,
  sources: readonly DescribedTopic[],
  name: string,
): Promise<string[]> {
  const denied = await inheritConfigs(cluster, kind, sources, name);
  return Object.keys(CONSEQUENCES).filter((key) => key in denied).map((key) =>
    `Topic ${name} ${CONSEQUENCES[key]}. On Takhin, set ${key}=${
      denied[key]
    } on it, or grant the ` +
    "application AlterConfigs on it."
  );
}

/** Returns whether the topic was created. With nothing to inherit or no permission, it is left to automatic creation. */
export async function createDeadLetterTopic(
  cluster: ClusterClient,
  sources: readonly DescribedTopic[],
  name: string,
  replicationFactor: number | undefined,
): Promise<boolean> {
  if (sources.every(({ overrides }) => Object.keys(overrides).length === 0)) return false;
  try {
    return await withSupportedConfigs(
      derivedConfigs("dead-letters", sources),
      (configs) => createTopicIfMissing(cluster, name, { replicationFactor, configs }),
    );
  } catch (error) {
    if (codeOf(error) !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw error;
    return false;
  }
}

/** It warns only of new topics, because the broker may be Apache Kafka, which has no encryption at rest. */
export function unknownSourceWarnings(
  sources: readonly VisibleTopic[],
  created: readonly string[],
): string[] {
  const unknown = sources.filter(({ isKnown }) => !isKnown).map(({ name }) => name).join(", ");
  const names = created.join(", ");
  if (unknown === "" || names === "" || sources.some(isEncrypted)) return [];
  return [
    `Created ${names} without inheriting encryption at rest. If a source topic is encrypted, set ${ENCRYPTION}=true ` +
    `on them. Grant DescribeConfigs on ${unknown}, so that the application can check.`,
  ];
}
