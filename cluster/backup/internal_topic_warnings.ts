/** Reports the cluster state that a backup lacks, according to the declarations of the internal topics. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Backup, findInternalTopic } from "../../config/internal_topics.ts";

export interface StoredTopic {
  readonly name: string;
  /** The size of its records in the object store. */
  readonly logBytes: number;
  /** The keys that its records require, and that the restoring node lacks. */
  readonly missingKeyIds: readonly string[];
}

export const HELD_CONNECTORS_WARNING =
  "Connectors do not run until you run `takhin connector restart NAME` for each. If the original " +
  "cluster still exists, first point their configs at test systems.";

const REASONS: Readonly<Record<Exclude<Backup["store"], "never">, string>> = {
  always: "The topic was empty, or had not been uploaded yet.",
  ifEncrypted:
    "Only brokers with an encryption key upload them. Create them again after the restore.",
  ifTiered: "They are uploaded only if the topic has remote.storage.enable=true.",
};

/** Returns the warnings for the plan of a restore from the object store. */
export function storeWarnings(topics: readonly StoredTopic[], config: BrokerConfig): string[] {
  return topics.flatMap(({ name, logBytes, missingKeyIds }) => {
    const backup = findInternalTopic(name, config)?.backup;
    if (backup === undefined || backup.store === "never") return [];
    if (missingKeyIds.length > 0) {
      return `The ${backup.contents} cannot be read without encryption key ${
        missingKeyIds.join(", ")
      }. ` +
        `Configure it, or restore without them with --exclude-topic ${name}.`;
    }
    if (logBytes > 0) return [];
    return `No ${backup.contents} are restored, because the store has no records of ${name}. ` +
      REASONS[backup.store];
  });
}

/** Returns the warnings for a snapshot, or its restore, that omits these existing topics. */
export function snapshotWarnings(omitted: readonly string[], config: BrokerConfig): string[] {
  return omitted.flatMap((name) => {
    const backup = findInternalTopic(name, config)?.backup;
    if (backup?.snapshot !== "needed") return [];
    return `The ${backup.contents} are omitted. To include them, add ${name} to --topics.`;
  });
}

/** Names what a cluster lacks without these internal topics. */
export function contentsOf(topics: readonly string[], config: BrokerConfig): string[] {
  return topics.flatMap((name) => {
    const backup = findInternalTopic(name, config)?.backup;
    return backup?.snapshot === "optional" ? [] : backup?.contents ?? name;
  });
}
