/** The checks that precede the deletion of topics (ADR 53). */
import { brokerResource, configValues, readConfigs } from "../client/admin/configs.ts";
import { viaBroker } from "../client/admin/requests.ts";
import { ifAvailable, type MonitoredCluster } from "../client/availability.ts";
import {
  AUDIT,
  deletionWarning,
  LIFT_PROTECTION,
  PROTECT_INTERNAL_TOPICS,
} from "../config/internal_topics.ts";
import type { Arguments } from "../lib/text/args.ts";
import { ErrorCode, KafkaError } from "../protocol/errors.ts";
import { InputError } from "./command.ts";
import { confirm } from "./confirm.ts";
import { delayedJobLines } from "./format/data_loss.ts";
import { printError } from "./format/output.ts";

const DELETION_ENABLED = "delete.topic.enable";

export interface DeletionRules {
  readonly auditTopic: string;
  readonly isEnabled: boolean;
  readonly protectsInternalTopics: boolean;
}

/** Returns Kafka's defaults if no broker shows its configs to the caller. The controller enforces the real rules. */
export async function readDeletionRules(
  { cluster, monitor }: MonitoredCluster,
): Promise<DeletionRules> {
  const keys = [AUDIT.name.key, DELETION_ENABLED, PROTECT_INTERNAL_TOPICS];
  let values: Record<string, string> = {};
  for (const node of await cluster.nodes()) {
    const read = async () =>
      await readConfigs(viaBroker(cluster, node), brokerResource(node.id), { keys })
        .catch((error) => {
          // A caller may delete topics without being allowed to read broker configs.
          if (error instanceof KafkaError) return [];
          throw error;
        });
    const configs = await ifAvailable(monitor.read(node, read));
    if (configs === null) continue;
    values = configValues(configs);
    break;
  }
  return {
    auditTopic: values[AUDIT.name.key] ?? "",
    isEnabled: values[DELETION_ENABLED] !== "false",
    protectsInternalTopics: values[PROTECT_INTERNAL_TOPICS] === "true",
  };
}

/** Returns the warnings for a dry run, or throws the `KafkaError` that the deletion would cause. */
export function checkDeletion(name: string, rules: DeletionRules): string[] {
  if (!rules.isEnabled) throw new KafkaError("TOPIC_DELETION_DISABLED");
  const warning = deletionWarning(name, rules.auditTopic);
  if (warning === null) return [];
  if (!rules.protectsInternalTopics) return [warning];
  throw new KafkaError("POLICY_VIOLATION", `${warning} ${LIFT_PROTECTION}`);
}

/** Warns of internal topics and delayed jobs. On a terminal, throws `InputError` unless the user agrees. */
export async function confirmDeletion(
  { cluster }: MonitoredCluster,
  args: Arguments,
  { auditTopic }: DeletionRules,
): Promise<void> {
  const existing: string[] = [];
  for (const { name, errorCode } of (await cluster.metadata(args.positional)).topics) {
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
    const internal = deletionWarning(name!, auditTopic);
    const lines = internal ? [internal] : await delayedJobLines(cluster, name!, "delete");
    for (const line of lines) printError(`Warning: ${line}`);
    if (lines.length > 0) existing.push(name!);
  }
  if (existing.length > 0 && !await confirm(args, `Delete ${existing.join(", ")}?`)) {
    throw new InputError("canceled; no topic was deleted");
  }
}
