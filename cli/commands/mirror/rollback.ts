/** `mirror rollback`: copies the records and group offsets of promoted topics back to the source. */
import { type Rollback, rollBackTopics } from "../../../client/mirror/rollback.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type Command, ExitCode, PROGRAM } from "../../command.ts";
import { NOTHING_CHANGED } from "../../dry_run.ts";
import { printError, printLine } from "../../format/output.ts";
import { printJson, UNKNOWN } from "../../format/result.ts";
import { table } from "../../format/table.ts";
import {
  CUTOVER_OPTIONS,
  printFindings,
  selectedTopics,
  TOPICS_USAGE,
  withBothClusters,
} from "./cutover_options.ts";

function printPlan({ topics, groups }: Rollback): void {
  if (topics.length === 0) return;
  const rows = topics.map((
    { name, state, records, recordsToCopy, offsetShift },
  ) => [name, state, records ?? UNKNOWN, recordsToCopy ?? UNKNOWN, offsetShift ?? UNKNOWN]);
  table(["TOPIC", "STATE", "RECORDS", "TO-COPY", "OFFSET-SHIFT"], rows).forEach(printLine);
  if (groups.length === 0) return;
  const offsets = groups.map((
    { group, topic, partition, offset, sourceOffset },
  ) => [group, topic, partition, offset, sourceOffset]);
  printLine("");
  table(["GROUP", "TOPIC", "PARTITION", "OFFSET", "SOURCE-OFFSET"], offsets).forEach(printLine);
}

function conclusion({ topics, blockers }: Rollback, execute: boolean): string {
  const all = pluralize(topics.length, "topic");
  if (blockers.length === 0) {
    return execute
      ? `Rolled back ${all}. Restart their clients against the source.`
      : `${NOTHING_CHANGED} Add --execute to roll back ${all}.`;
  }
  return execute && topics.some(({ state }) => state === "rolled-back")
    ? "The rollback is incomplete. Fix the cause and rerun it before you restart any client."
    : "Cannot roll back. Nothing was changed.";
}

export const mirrorRollback: Command = {
  name: "mirror rollback",
  summary: "Return promoted topics to the source (dry run without --execute)",
  usage: `mirror rollback ${TOPICS_USAGE}`,
  options: {
    ...CUTOVER_OPTIONS,
    append: { summary: "Copy after any records that the source has received since the promotion" },
    "overwrite-keys": {
      summary: "With --append, replace the source's new values in compacted topics",
    },
    execute: { summary: "Write to the source (default: only show the plan)" },
  },
  notes: [
    "Stop the topics' clients first. The topics become read-only here, and the source receives the",
    "records committed since the promotion, and the translated group offsets. The source principal",
    "also needs Write on the topics and Read on the groups. If it is interrupted, rerun it.",
  ].join("\n"),
  async run(args) {
    const options = {
      topics: selectedTopics(args),
      execute: args.has("execute"),
      appends: args.has("append"),
      overwritesKeys: args.has("overwrite-keys"),
    };
    const result = await withBothClusters(
      args,
      (client, source) => rollBackTopics(client, source, options),
    );
    if (args.has("json")) printJson({ ...result, dryRun: !options.execute });
    else printPlan(result);
    printFindings("Warning", result.warnings);
    printFindings(PROGRAM, result.blockers);
    if (!args.has("json")) printError(conclusion(result, options.execute));
    return result.blockers.length === 0 ? ExitCode.OK : ExitCode.FAILED;
  },
};
