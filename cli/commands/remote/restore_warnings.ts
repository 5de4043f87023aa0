/** Describes everything that a restore loses or changes, and the remedies. */
import {
  HELD_CONNECTORS_WARNING,
  storeWarnings,
} from "../../../cluster/backup/internal_topic_warnings.ts";
import { generationOfCheckpoint } from "../../../cluster/remote_restore/checkpoint.ts";
import { lossText, mayHaveStaleKeys } from "../../../cluster/remote_restore/obstacles.ts";
import type { RestorePlan } from "../../../cluster/remote_restore/plan.ts";
import type { PlannedTopic } from "../../../cluster/remote_restore/topic_plan.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../../config/internal_topics.ts";
import { MANIFEST_NAME, STORE_KEY } from "../../../storage/remote/layout.ts";

/** Without these, the restored cluster would be less protected than the old one. */
const SECURITY_SETTING =
  /^(?:authorizer\.|super\.users|listener\.name\.|sasl\.|ssl\.|takhin\.encryption\.)/;

function partitionWarnings(topic: PlannedTopic, index: number): string[] {
  const { recovery, objects } = topic.partitions[index];
  if (recovery === null) return [];
  const log = `${topic.name}-${index}`;
  const warnings = recovery.losses.map((loss) =>
    `${lossText(log, loss)}. ` +
    (loss.isTruncated
      ? "The records are lost, and the log ends before them."
      : "The records are lost, and consumers skip them, also within a transaction.")
  );
  if (mayHaveStaleKeys(topic, recovery)) {
    warnings.push(
      `${log} may have lost tombstones and updates, so deleted keys and old values may return. To ` +
        `omit the records before the loss instead, add --drop-stale-keys ${topic.name}.`,
    );
  }
  if (recovery.manifest.rewrite.isFinal === false && !topic.config.compact) {
    warnings.push(
      `${log} was not uploaded again after its cleanup policy changed, so records that compaction removed may return.`,
    );
  }
  for (const name of recovery.rebuilt) {
    const risk = name === MANIFEST_NAME
      ? " Deleted records return if their object still exists."
      : "";
    warnings.push(
      `${objects.prefix}${name} is missing or corrupt, and is rebuilt from the data objects.${risk}`,
    );
  }
  for (const { producerId, firstOffset, outcome } of recovery.cutTransactions) {
    const effect = outcome === "aborted"
      ? "is aborted, because its end is not stored"
      : "may lack records";
    warnings.push(
      `The committed transaction of producer ${producerId} at offset ${firstOffset} of ${log} ${effect}.`,
    );
  }
  return warnings;
}

function secretsWarnings({ checkpoint, checkpointKeys, image, config }: RestorePlan): string[] {
  const warnings: string[] = [];
  if (checkpoint.omittedSecrets > 0 || checkpoint.isKeyMissing) {
    const cause = checkpoint.isKeyMissing
      ? `encryption key ${checkpoint.secretsKeyId} is missing`
      : "the cluster had no encryption key";
    const generation = generationOfCheckpoint(checkpoint.key);
    const earlier = checkpointKeys.findLast((key) => generationOfCheckpoint(key) < generation);
    warnings.push(
      `The checkpoint's SCRAM users, delegation tokens and password configs are not restored, because ${cause}.` +
        (earlier === undefined
          ? ""
          : ` For the metadata before the last restore, add --checkpoint ${earlier}.`),
    );
  }
  if (image.scramCredentials.size === 0 && config.string("initial.users").includes(":")) {
    warnings.push("The users in initial.users are created again.");
  }
  return warnings;
}

function sourceWarnings(plan: RestorePlan): string[] {
  const { checkpoint, config } = plan;
  const warnings = plan.skippedCheckpoints.map((problem) =>
    `${problem}. Metadata changes after ${checkpoint.key} are lost, including those of retention and ACLs.`
  );
  if (plan.isOwnerLost) {
    warnings.push(`${STORE_KEY} is missing or corrupt, and is rebuilt from the checkpoint.`);
  }
  if (!plan.hasReadData) {
    warnings.push(
      "Most tiered objects were checked only by size. To check their checksums, add --read-data.",
    );
  }
  const unset = Object.keys(checkpoint.origin?.settings ?? {})
    .filter((name) => SECURITY_SETTING.test(name) && !config.staticConfigs.has(name));
  if (unset.length > 0) {
    warnings.push(
      `This node lacks security settings of the old broker: ${unset.join(", ")}. ` +
        "`takhin remote status --print-config` shows them.",
    );
  }
  return warnings;
}

export function warningsOf(plan: RestorePlan): string[] {
  const { brokers, topics, missingKeyIds, skippedDirectories } = plan;
  const stored = topics.map(({ name, logBytes, keyIds }) => (
    { name, logBytes, missingKeyIds: keyIds.filter((id) => missingKeyIds.includes(id)) }
  ));
  const hasConnectors = topics.some(({ name, logBytes }) =>
    name === CONNECT_CONFIGS_TOPIC && logBytes > 0
  );
  return [
    ...sourceWarnings(plan),
    ...secretsWarnings(plan),
    ...plan.hasDroppedReplicas
      ? [`The replication factor is limited to ${brokers.length}, the number of brokers.`]
      : [],
    ...missingKeyIds.map((id) =>
      `Some records cannot be read until encryption key ${id} is configured.`
    ),
    ...plan.metadataWarnings,
    ...storeWarnings(stored, plan.config),
    ...hasConnectors ? [HELD_CONNECTORS_WARNING] : [],
    ...topics.flatMap((topic) => topic.partitions.flatMap((_, i) => partitionWarnings(topic, i))),
    ...skippedDirectories.map((each) =>
      `${each} is not restored. It stays in the object store. An earlier --checkpoint may have it.`
    ),
  ];
}
