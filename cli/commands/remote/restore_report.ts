/** Prints what `remote restore` will do, and what it has done. */
import type { LiftedRetention } from "../../../cluster/backup/restored_retention.ts";
import type { RestorePlan } from "../../../cluster/remote_restore/plan.ts";
import type { RestoreResult } from "../../../cluster/remote_restore/restore.ts";
import type { PlannedPartition, PlannedTopic } from "../../../cluster/remote_restore/topic_plan.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printable } from "../../../lib/text/printable.ts";
import { printLine } from "../../format/output.ts";
import { sizeText } from "../../format/size.ts";
import { table } from "../../format/table.ts";
import { printLiftedRetention } from "../retention_report.ts";
import { warningsOf } from "./restore_warnings.ts";
import { timeWithAge } from "./store.ts";

const RESETS_SHOWN_MAX = 50;

function recordsText({ records, logBytes }: PlannedTopic): string {
  if (records === "none") return "none: the topic is not tiered";
  return `${sizeText(logBytes)} ${records === "tiered" ? "in the object store" : "downloaded"}`;
}

function byPartition(
  { topics }: RestorePlan,
  itemsOf: (partition: PlannedPartition) => readonly object[],
): object[] {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap((each, partition) =>
      itemsOf(each).map((item) => ({ topic, partition, ...item }))
    )
  );
}

function liftedRetentionOf({ topics }: RestorePlan): LiftedRetention[] {
  return topics.filter(({ liftedLimits }) => Object.keys(liftedLimits).length > 0)
    .map(({ name, liftedLimits }) => ({ topic: name, limits: liftedLimits }));
}

export function planJson(plan: RestorePlan, groupWarnings: readonly string[] = []): object {
  return {
    checkpoint: plan.checkpoint.key,
    checkpoints: plan.checkpointKeys,
    checkpointCreatedMs: plan.checkpoint.createdMs,
    brokers: plan.brokers,
    oldBrokers: plan.oldBrokers,
    topics: plan.topics.map(({ name, partitions, records, logBytes, addedConfigs }) => ({
      name,
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicas.length ?? null,
      records,
      logBytes,
      addedConfigs,
    })),
    missing: byPartition(plan, ({ recovery }) => recovery?.losses ?? []),
    liftedRetention: liftedRetentionOf(plan),
    cutTransactions: byPartition(plan, ({ recovery }) => recovery?.cutTransactions ?? []),
    warnings: [...warningsOf(plan), ...groupWarnings],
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
  const added = topics.flatMap(({ name, addedConfigs }) => {
    const configs = Object.entries(addedConfigs).map((entry) => entry.join("="));
    return configs.length === 0 ? [] : `  ${name}: ${configs.join(" ")}`;
  });
  if (added.length > 0) {
    printLine(`\nTopic configs that are added to keep the records:\n${added.join("\n")}`);
  }
  printLiftedRetention(liftedRetentionOf(plan));
  const warnings = warningsOf(plan).map((each) => printable(each));
  if (warnings.length > 0) printLine(`\n${warnings.map((each) => `Warning: ${each}`).join("\n")}`);
}

export function printResult(
  { plan, offsetResets, groupWarnings, firstSchemaId }: RestoreResult,
): void {
  printPlan(plan);
  for (const warning of groupWarnings) printLine(printable(`Warning: ${warning}`));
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
