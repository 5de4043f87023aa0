/** The reasons not to apply a plan. A restore checks them before it writes anything. */
import { findInternalTopic } from "../../config/internal_topics.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { MANIFEST_NAME } from "../../storage/remote/layout.ts";
import { publicSettingsOf } from "../backup/restored_settings.ts";
import { usesScram } from "../backup/scram_users.ts";
import type { Loss, Recovery } from "./partition/recovery.ts";
import type { RestorePlan } from "./plan.ts";
import { rehearsalProblem } from "./rehearsal.ts";
import type { PlannedTopic } from "./topic_plan.ts";

/** Epochs are 32-bit integers. A restore leaves half of their range for normal operation. */
const LEADER_EPOCH_MAX = 2 ** 30;

const LOSSES_NAMED_MAX = 5;

export interface Decisions {
  /** The SCRAM credentials of `initial.users`, which apply if no user is restored. */
  readonly initialUsers: readonly MetadataRecord[];
  /** Whether to continue without the objects that are missing or corrupt. */
  readonly acceptsLoss?: boolean;
  /** Whether a cluster that accepts SCRAM may be restored without users. */
  readonly mayLackUsers?: boolean;
  /** The checkpoint that the operator has selected. */
  readonly checkpointKey?: string;
}

export function lossText(log: string, { baseOffset, nextOffset, cause }: Loss): string {
  return `${log} lacks offsets ${baseOffset} to ${nextOffset - 1} (${cause})`;
}

/** Whether a lost object may have had tombstones or later values for the keys of restored records. */
export function mayHaveStaleKeys({ config }: PlannedTopic, { losses, entries }: Recovery): boolean {
  const first = entries.find(({ logBytes }) => logBytes > 0)?.baseOffset ?? Infinity;
  return config.compact && losses.some(({ baseOffset }) => baseOffset > first);
}

function lossObstacles({ topics, skippedCheckpoints }: RestorePlan): string[] {
  const losses = [...skippedCheckpoints];
  for (const topic of topics) {
    for (const [index, { recovery, objects }] of topic.partitions.entries()) {
      if (recovery === null) continue;
      if (recovery.rebuilt.includes(MANIFEST_NAME)) {
        losses.push(`${objects.prefix}${MANIFEST_NAME} is missing or corrupt`);
      }
      const risk = mayHaveStaleKeys(topic, recovery) ? ", so deleted keys may return" : "";
      for (const loss of recovery.losses.filter(({ isAccepted }) => !isAccepted)) {
        losses.push(lossText(`${topic.name}-${index}`, loss) + risk);
      }
    }
  }
  if (losses.length === 0) return [];
  const others = losses.splice(LOSSES_NAMED_MAX).length;
  if (others > 0) losses.push(`the plan lists ${others} more`);
  return [
    `${losses.join("; ")}; recover the objects, or restore all intact ones with --accept-loss`,
  ];
}

function topicObstacles({ name, keyIds, partitions }: PlannedTopic, plan: RestorePlan): string[] {
  const remedy = `skip the topic with --exclude-topic ${name}`;
  if (partitions.some(({ leaderEpoch }) => leaderEpoch > LEADER_EPOCH_MAX)) {
    return [`a leader epoch of ${name} is too close to the maximum; ${remedy}`];
  }
  const keyId = keyIds.find((id) => plan.missingKeyIds.includes(id));
  const isRequired = findInternalTopic(name, plan.config)?.backup.store === "always";
  if (keyId === undefined || !isRequired) return [];
  return [
    `${name} is encrypted with key ${keyId}; add the key to takhin.encryption.keys.file, or ${remedy}`,
  ];
}

function userObstacles({ image, checkpoint, config }: RestorePlan, decisions: Decisions): string[] {
  const hasUsers = image.scramCredentials.size > 0 || decisions.initialUsers.length > 0;
  if (hasUsers || decisions.mayLackUsers) return [];
  const { origin, omittedSecrets, isKeyMissing } = checkpoint;
  // Without recorded settings, only omitted secrets suggest that a SASL listener accepted SCRAM.
  const old = origin?.settings ?? (omittedSecrets > 0 || isKeyMissing ? null : {});
  if (!usesScram(image, old, publicSettingsOf(config))) return [];
  return [
    "the restored cluster would have no SCRAM users; set initial.users for this command, such as " +
    "TAKHIN_INITIAL_USERS=NAME:PASSWORD, or add --without-users if clients authenticate in another way",
  ];
}

/** Each obstacle includes its remedy. */
export function obstaclesOf(plan: RestorePlan, decisions: Decisions): string[] {
  return [
    ...plan.rehearsalKey === undefined || decisions.checkpointKey !== undefined
      ? []
      : [rehearsalProblem(plan.rehearsalKey, plan.newest.key)],
    ...decisions.acceptsLoss ? [] : lossObstacles(plan),
    ...plan.topics.flatMap((topic) => topicObstacles(topic, plan)),
    ...userObstacles(plan, decisions),
  ];
}
