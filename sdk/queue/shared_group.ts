/** Keeps one queue's `setup()` from replacing the settings of another queue in the same group. */
import { defaultDeadLetterTopic } from "../../client/admin/dead_letter_topic.ts";
import { shareGroupTopics } from "../../client/admin/share_groups.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { withoutConfigs } from "../../protocol/derived_topic.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import type { Configs } from "./api.d.ts";
import {
  ATTEMPTS_DEFAULT,
  BACKOFF,
  BACKOFF_MS_DEFAULT,
  DEAD_LETTER_COPY,
  DEAD_LETTER_TOPIC,
  DELIVERY_LIMIT,
  type GroupConfigs,
  OFFSET_RESET,
  policyOf,
  type QueueName,
} from "./policy.ts";

/** The settings that an earlier call chose, as opposed to defaults. */
function chosenSettings(queue: QueueName, current: GroupConfigs): Record<string, string> {
  const chosen: Record<string, string> = withoutConfigs(current.overrides, [
    OFFSET_RESET,
    DEAD_LETTER_COPY,
  ]);
  const { attempts, reservesDelivery } = policyOf(queue, current);
  if (DELIVERY_LIMIT in chosen) chosen[DELIVERY_LIMIT] = String(attempts);
  if (reservesDelivery && attempts === ATTEMPTS_DEFAULT) delete chosen[DELIVERY_LIMIT];
  if (chosen[BACKOFF] === String(BACKOFF_MS_DEFAULT)) delete chosen[BACKOFF];
  if (chosen[DEAD_LETTER_TOPIC] === defaultDeadLetterTopic(queue.group)) {
    delete chosen[DEAD_LETTER_TOPIC];
  }
  return chosen;
}

/** A group lists a topic only after a worker has joined. Before that, settings older than the topic reveal another queue. */
async function isShared(cluster: ClusterClient, { topic, group }: QueueName): Promise<boolean> {
  const { topics: [{ errorCode }] } = await cluster.withRetries(() => cluster.metadata([topic]));
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && group !== topic) return true;
  try {
    const topics = await cluster.withRetries(() => shareGroupTopics(cluster, group));
    return topics.some((each) => each !== topic);
  } catch (error) {
    // `setup()` does not require Describe on the group.
    if (codeOf(error) === ErrorCode.GROUP_AUTHORIZATION_FAILED) return false;
    throw error;
  }
}

/** Returns the configs to set, and warns of the others. Throwing would keep a deployed application from starting. */
export async function withoutConflicts(
  cluster: ClusterClient,
  queue: QueueName,
  current: GroupConfigs,
  requested: Record<string, string>,
  warn: (message: string) => void,
  forced: Configs = {},
): Promise<Record<string, string>> {
  const chosen = chosenSettings(queue, current);
  const conflicts = Object.keys(requested).filter((name) =>
    name in chosen && !(name in forced) &&
    requested[name] !== chosen[name] && requested[name] !== current.overrides[name]
  );
  if (conflicts.length === 0 || !await isShared(cluster, queue)) return requested;
  const kept = conflicts.map((name) => `${name}=${chosen[name]} instead of ${requested[name]}`);
  warn(
    `Queue ${queue.topic} shares group ${queue.group} with another queue, so it keeps ${
      kept.join(", ")
    }. ` +
      "Give each queue its own group, or change all of them with groupConfigs.",
  );
  return Object.fromEntries(
    Object.entries(requested).filter(([name]) => !conflicts.includes(name)),
  );
}
