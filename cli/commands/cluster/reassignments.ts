/** `cluster reassignments` and `cluster cancel`: show and cancel the reassignments in progress. */
import { cancelReassignments } from "../../../client/admin/reassignment/execute.ts";
import {
  listReassignments,
  type PartitionId,
  partitionLabel,
} from "../../../client/admin/reassignment/layout.ts";
import {
  ProgressMeter,
  type ProgressSummary,
  type ReassignmentReport,
} from "../../../client/admin/reassignment/progress.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { sizeText } from "../../format/size.ts";
import { table } from "../../format/table.ts";
import { pollDelay, rateText, summaryText, waitForReassignments } from "./progress.ts";
import { CHANGE_OPTIONS, printResult, printWarnings } from "./result.ts";

const NONE = "No reassignments are in progress.";

/** The number of poll intervals between the two reports from which the rate is measured. */
const MEASURE_POLLS = 3;

function operationText({ operation, throttleBytesPerSecond: throttle }: ProgressSummary): string {
  const name = operation === null
    ? "Reassignment"
    : operation.kind === "drain"
    ? `Drain of broker ${operation.broker}`
    : "Rebalance";
  return throttle === null ? name : `${name}, throttled to ${rateText(throttle)}`;
}

function reportLines({ partitions, summary }: ReassignmentReport): string[] {
  if (summary === null) return [NONE];
  const size = (bytes: number | null) => bytes === null ? null : sizeText(bytes);
  const rows = partitions
    .toSorted((a, b) =>
      a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1
    )
    .map((each) => [
      each.topic,
      each.partition,
      each.leader,
      each.adding.join() || null,
      each.removing.join() || null,
      size(each.bytesCopied),
      size(each.bytesTotal),
    ]);
  const header = ["TOPIC", "PARTITION", "LEADER", "ADDING", "REMOVING", "COPIED", "TOTAL"];
  return [...table(header, rows), "", `${operationText(summary)}: ${summaryText(summary)}`];
}

async function measure(cluster: ClusterClient): Promise<ReassignmentReport> {
  const meter = new ProgressMeter();
  const first = await cluster.withRetries(() => meter.read(cluster));
  if (first.summary === null) return first;
  for (let i = 0; i < MEASURE_POLLS; i++) await pollDelay();
  return await cluster.withRetries(() => meter.read(cluster));
}

export const clusterReassignments: Command = {
  name: "cluster reassignments",
  summary: "Show the progress of partition reassignments",
  usage: "cluster reassignments [--watch] [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    watch: { summary: "Keep showing the progress until no reassignment is left" },
    json: JSON_OPTION,
  },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      if (args.has("watch") && args.has("json")) {
        await waitForReassignments(cluster, {
          onReport: (each) => printLine(JSON.stringify(each)),
        });
        return ExitCode.OK;
      }
      const report = await measure(cluster);
      printResult(args, report, reportLines(report));
      if (args.has("watch") && report.summary !== null) {
        await waitForReassignments(cluster);
        printLine(NONE);
      }
      return ExitCode.OK;
    });
  },
};

/** Parses `TOPIC` or `TOPIC:PARTITION` into a filter. Throws `ArgumentError`. */
function partitionFilter(text: string): (each: PartitionId) => boolean {
  const [, name, index] = /^([^:]+)(?::(\d{1,10}))?$/.exec(text) ?? [];
  if (name === undefined) {
    throw new ArgumentError(`"${text}" is not of the form TOPIC or TOPIC:PARTITION`);
  }
  return ({ topic, partition }) =>
    topic === name && (index === undefined || partition === Number(index));
}

export const clusterCancel: Command = {
  name: "cluster cancel",
  summary: "Cancel partition reassignments",
  usage: "cluster cancel [TOPIC[:PARTITION]]... [--dry-run] [OPTION]...",
  options: CHANGE_OPTIONS,
  notes: "Without an argument, cancel all reassignments. Each partition reverts to its original\n" +
    "replicas. Partitions that have already moved stay where they are.",
  run(args) {
    const filters = args.positional.map(partitionFilter);
    const dryRun = args.has("dry-run");
    return withCluster(args, async (cluster) => {
      const ongoing = await cluster.withRetries(() => listReassignments(cluster));
      const unmatched = args.positional.filter((_, i) => !ongoing.some(filters[i]));
      if (unmatched.length > 0) {
        throw new InputError(
          `no reassignment is in progress for ${
            unmatched.join(", ")
          }; see \`takhin cluster reassignments\``,
        );
      }
      const selected = ongoing.filter((each) =>
        filters.length === 0 || filters.some((matches) => matches(each))
      );
      const { partitions, warnings } = await cancelReassignments(cluster, selected, dryRun);
      printWarnings(warnings);
      printResult(args, { dryRun, canceled: partitions.length, warnings, partitions }, [
        ...partitions.map((each) => `${partitionLabel(each)}  ${each.before} -> ${each.after}`),
        `${dryRun ? "Would cancel" : "Canceled"} ${pluralize(partitions.length, "reassignment")}.`,
      ]);
      return warnings.length === 0 ? ExitCode.OK : ExitCode.FAILED;
    });
  },
};
