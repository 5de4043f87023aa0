/** Prints what `remote restore` will do, and what it has done. */
import type { PlannedTopic, RestorePlan } from "../../../cluster/remote_restore/plan.ts";
import type { RestoreResult } from "../../../cluster/remote_restore/restore.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printable } from "../../../lib/text/printable.ts";
import { printLine } from "../../format/output.ts";
import { sizeText } from "../../format/size.ts";
import { table } from "../../format/table.ts";
import { timeWithAge } from "./store.ts";

const RESETS_SHOWN_MAX = 50;

function recordsText({ records, logBytes }: PlannedTopic): string {
  if (records === "none") return "none: the topic is not tiered";
  return `${sizeText(logBytes)} ${records === "tiered" ? "in the object store" : "downloaded"}`;
}

function warningsOf(plan: RestorePlan): string[] {
  const { checkpoint, brokers, missingKeyIds, newlyTiered, skippedDirectories } = plan;
  const warnings: string[] = [];
  if (checkpoint.omittedSecrets > 0 || checkpoint.isKeyMissing) {
    const cause = checkpoint.isKeyMissing
      ? `encryption key ${checkpoint.secretsKeyId} is missing`
      : "the cluster had no encryption key";
    warnings.push(
      `SCRAM users, delegation tokens and password configs are not restored, because ${cause}. ` +
        "The users in initial.users are created again.",
    );
  }
  if (plan.hasDroppedReplicas) {
    warnings.push(`The replication factor is limited to ${brokers.length}, the number of brokers.`);
  }
  for (const id of missingKeyIds) {
    warnings.push(`Some records cannot be read until encryption key ${id} is configured.`);
  }
  for (const topic of newlyTiered) {
    warnings.push(`Topic ${topic} gets remote.storage.enable=true, because it has stored records.`);
  }
  for (const directory of skippedDirectories) {
    warnings.push(`${printable(directory)} is not restored. It stays in the object store.`);
  }
  return warnings;
}

export function planJson(plan: RestorePlan): object {
  return {
    checkpointCreatedMs: plan.checkpoint.createdMs,
    brokers: plan.brokers,
    oldBrokers: plan.oldBrokers,
    topics: plan.topics.map(({ name, partitions, records, logBytes }) => ({
      name,
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicas.length ?? null,
      records,
      logBytes,
    })),
    warnings: warningsOf(plan),
  };
}

export function printPlan(plan: RestorePlan): void {
  const { checkpoint, image, brokers, oldBrokers, topics } = plan;
  const users = new Set(image.scramCredentials.values().map(({ name }) => name));
  const counts = [
    pluralize(topics.length, "topic"),
    pluralize(image.acls.size, "ACL"),
    pluralize(image.clientQuotas.size, "quota"),
    pluralize(users.size, "user"),
  ];
  const before = brokers.join() === oldBrokers.join() ? "" : ` (before: ${oldBrokers.join(", ")})`;
  printLine(`Checkpoint:  ${timeWithAge(checkpoint.createdMs)}`);
  printLine(`Metadata:    ${counts.join(", ")}`);
  printLine(`Brokers:     ${brokers.join(", ")}${before}\n`);
  const rows = topics.map((topic) => [
    topic.name,
    topic.partitions.length,
    topic.partitions[0]?.replicas.length ?? null,
    recordsText(topic),
  ]);
  printLine(table(["TOPIC", "PARTITIONS", "REPLICAS", "RECORDS"], rows).join("\n"));
  const warnings = warningsOf(plan);
  if (warnings.length > 0) printLine(`\n${warnings.map((each) => `Warning: ${each}`).join("\n")}`);
}

export function printResult({ plan, offsetResets, firstSchemaId }: RestoreResult): void {
  printPlan(plan);
  printLine("");
  for (const { group, topic, partition, from, to } of offsetResets.slice(0, RESETS_SHOWN_MAX)) {
    printLine(
      printable(`Reset group ${group} on ${topic}-${partition} from offset ${from} to ${to}.`),
    );
  }
  const others = offsetResets.length - RESETS_SHOWN_MAX;
  if (others > 0) printLine(`Reset ${pluralize(others, "other committed offset")}.`);
  if (firstSchemaId !== null) printLine(`New schemas get IDs from ${firstSchemaId}.`);
}
