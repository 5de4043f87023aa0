/** The section of `cluster status` about a migration from Apache Kafka, and `cluster finish-migration` (ADR 78). */
import { brokerResource, writeConfigs } from "../../../client/admin/configs.ts";
import { readNodes } from "../../../client/admin/reassignment/layout.ts";
import { FINISH_MIGRATION, type PeersReport } from "../../../protocol/node_report.ts";
import { type Command, ExitCode, InputError, noArguments } from "../../command.ts";
import { withMonitoredCluster } from "../../connection/connect.ts";
import { reportDryRun } from "../../dry_run.ts";
import { printLine } from "../../format/output.ts";
import { readPeerReports } from "./peer_status.ts";
import { CHANGE_OPTIONS, printResult } from "./result.ts";

export type MigrationStatus = NonNullable<PeersReport["migration"]> & {
  readonly canRollBack: boolean;
};

const NO_ROLLBACK = "A rollback to Apache Kafka is then no longer guaranteed.";

const QUORUM_CHANGED = "the quorum is no longer static: kraft.version is 1, which overrides " +
  "controller.quorum.voters. See docs/start/migration-details.md#a-static-quorum-that-became-dynamic";

/** Returns null if only Kafka and earlier releases have responded. */
export function migrationStatus(reports: readonly PeersReport[]): MigrationStatus | null {
  const migrations = reports.flatMap(({ migration }) => migration ?? []);
  // Nodes of Takhin 0.3.0 do not report a changed quorum.
  const migration = migrations.find((each) => each.ignoresStaticVoters) ?? migrations.at(0);
  if (migration === undefined) return null;
  return {
    ...migration,
    canRollBack: migration.state === "open" && migration.blockers.length === 0,
  };
}

/** Prints nothing for a cluster that has always run Takhin. */
export function printMigration(migration: MigrationStatus | null, isTakhin: boolean): void {
  if (!isTakhin) printLine("software: no running broker identifies itself as Takhin");
  if (migration === null || migration.state === "none") return;
  const { nodes, canRollBack, blockers } = migration;
  for (const [software, group] of Map.groupBy(nodes, ({ software }) => software)) {
    printLine(`nodes that run ${software}: ${group.map(({ id }) => id).join(", ")}`);
  }
  const reason = blockers.length > 0
    ? `Kafka cannot serve ${blockers.join(" or ")}`
    : "the migration is finished";
  const open = migration.ignoresStaticVoters ? `open, but ${QUORUM_CHANGED}` : "open";
  printLine(`rollback to Kafka: ${canRollBack ? open : `closed; ${reason}`}`);
}

export const clusterFinishMigration: Command = {
  name: "cluster finish-migration",
  summary: "Allow the features that prevent a rollback to Apache Kafka",
  usage: "cluster finish-migration [OPTION]...",
  options: CHANGE_OPTIONS,
  notes: `Run it after you have replaced every Kafka node. ${NO_ROLLBACK}`,
  run(args) {
    noArguments(args);
    return withMonitoredCluster(args, async (monitored) => {
      const { cluster } = monitored;
      const { nodes } = await readNodes(cluster);
      const migration = migrationStatus(await readPeerReports(monitored, nodes));
      if (migration === null || migration.kafkaNodes.length > 0) {
        const cause = migration === null
          ? "no broker has identified itself as Takhin 0.3 or later"
          : `Apache Kafka runs on node ${migration.kafkaNodes.join(", ")}`;
        throw new InputError(
          `${cause}; replace every Kafka node first, or unregister those that you have removed`,
        );
      }
      const result = { dryRun: args.has("dry-run"), wasOpen: migration.state === "open" };
      if (!result.wasOpen) {
        printResult(args, result, ["No migration is in progress."]);
        return ExitCode.OK;
      }
      await writeConfigs(cluster, brokerResource(), [[FINISH_MIGRATION, "true"]], {
        validateOnly: result.dryRun,
      });
      if (result.dryRun) {
        return reportDryRun(args, result, `Would finish the migration. ${NO_ROLLBACK}`);
      }
      printResult(args, result, ["Finished the migration. All features are available."]);
      return ExitCode.OK;
    });
  },
};
