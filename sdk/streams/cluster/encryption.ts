/** Carries Takhin's encryption at rest over from the source topics to the topics that hold copies of their data. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import { describeConfigs, ENCRYPTION } from "./topics.ts";

/** It is "unknown" if the principal lacks DescribeConfigs. */
type Encryption = "encrypted" | "plaintext" | "unknown";

export interface SourceEncryption {
  /** Whether any source is encrypted. */
  readonly isEncrypted: boolean;
  /** The sources that may be. */
  readonly unknown: readonly string[];
}

export async function encryptionOf(cluster: ClusterClient, topic: string): Promise<Encryption> {
  try {
    const value = (await describeConfigs(cluster, [topic])).get(topic)![ENCRYPTION];
    return value === "true" ? "encrypted" : "plaintext";
  } catch (error) {
    if (codeOf(error) !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw error;
    return "unknown";
  }
}

export async function sourceEncryption(
  cluster: ClusterClient,
  sources: readonly string[],
): Promise<SourceEncryption> {
  const found = await Promise.all(sources.map((topic) => encryptionOf(cluster, topic)));
  return {
    isEncrypted: found.includes("encrypted"),
    unknown: sources.filter((_, i) => found[i] === "unknown"),
  };
}

/**
 * Warns of the `copies` that are plaintext although a source is encrypted. If a source's encryption is unknown, it
 * warns only of the copies that this start has created, because the broker may be Apache Kafka, which has none.
 */
export async function plaintextWarnings(
  cluster: ClusterClient,
  { isEncrypted, unknown }: SourceEncryption,
  copies: readonly string[],
  created: ReadonlyMap<string, unknown>,
): Promise<string[]> {
  if (!isEncrypted) {
    const names = copies.filter((name) => created.has(name)).join(", ");
    if (unknown.length === 0 || names === "") return [];
    return [
      `Created ${names} without encryption at rest. If a source topic is encrypted, set ${ENCRYPTION}=true ` +
      `on them. Grant DescribeConfigs on ${unknown.join(", ")}, so that the application can check.`,
    ];
  }
  const found = await Promise.all(copies.map((topic) => encryptionOf(cluster, topic)));
  const names = copies.filter((_, i) => found[i] === "plaintext").join(", ");
  if (names === "") return [];
  return [
    `These topics store data from an encrypted source as plaintext: ${names}. Set ${ENCRYPTION}=true on them.`,
  ];
}
