/**
 * `group reset-offsets|delete-offsets`: plans and prints a change to a group's offsets and, with
 * `--execute`, applies it.
 */
import { listAvailableGroups } from "../../client/admin/all_groups.ts";
import {
  type OffsetReset,
  planOffsetResets,
  type ResetRequest,
  type ResetTarget,
  ShiftWithoutOffsetError,
} from "../../client/admin/offset_reset.ts";
import { type MonitoredCluster, readGroup } from "../../client/availability.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import {
  deleteGroupOffsets,
  describeAnyGroup,
  type GroupOffset,
  groupOffsets,
  type GroupRef,
  offsetsToDelete,
  resetGroupOffsets,
} from "../../client/admin/any_group.ts";
import {
  comparePartitions,
  partitionName,
  type PartitionOffset,
} from "../../client/admin/group_offsets.ts";
import type { GroupDescription } from "../../client/admin/groups.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { decodeText } from "../../lib/text/text_encoding.ts";
import { ErrorCode, errorMessage, errorName, KafkaError } from "../../protocol/errors.ts";
import {
  type Command,
  ExitCode,
  InputError,
  JSON_OPTION,
  onlyArgument,
  PROGRAM,
  TIME_HELP,
  timestamp,
} from "../command.ts";
import { CONNECT_OPTIONS, withMonitoredCluster } from "../connection/connect.ts";
import { formatOffset, parseOffsets } from "../format/offset_file.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { delayedJobLines } from "../format/data_loss.ts";
import { printError, printLine } from "../format/output.ts";
import { printJson } from "../format/result.ts";
import { table } from "../format/table.ts";
import { SOURCE_OWNS_OFFSETS } from "../../protocol/data/offset_origin.ts";

const TARGETS = ["to-earliest", "to-latest", "to-time", "shift", "to-offset", "from-file"];

/** Returns null for a file, whose rows are the targets. Throws `ArgumentError` unless exactly one target option is set. */
function targetFrom(args: Arguments): ResetTarget | null {
  const specified = TARGETS.filter((name) => args.has(name));
  if (specified.length !== 1) {
    const names = TARGETS.map((name) => `--${name}`).join(", ");
    throw new ArgumentError(
      `specify one of ${names}${specified.length > 1 ? ", not several" : ""}`,
    );
  }
  switch (specified[0]) {
    case "to-earliest":
      return { to: "earliest" };
    case "to-latest":
      return { to: "latest" };
    case "to-time":
      return { to: "time", timestamp: timestamp(args.text("to-time")!, "to-time") };
    case "shift":
      return { to: "shift", by: args.integer("shift")! };
    case "to-offset":
      return { to: "offset", offset: args.integer("to-offset")! };
    default:
      return null;
  }
}

interface TopicScope {
  readonly topic: string;
  /** Null selects all partitions. */
  readonly partitions: readonly number[] | null;
}

/** Parses `TOPIC` or `TOPIC:0,1`. Throws `ArgumentError`. */
function topicScope(text: string): TopicScope {
  const match = /^([^:]+)(?::(\d+(?:,\d+)*))?$/.exec(text);
  if (match === null) {
    throw new ArgumentError(`--topic: "${text}" is not of the form TOPIC or TOPIC:0,1`);
  }
  const [, topic, partitions] = match;
  return { topic, partitions: partitions?.split(",").map(Number) ?? null };
}

/**
 * The partitions to reset: those of given topics, all with committed offsets, or those in a file.
 */
type Scope =
  | { readonly topics: readonly TopicScope[] }
  | "committed"
  | { readonly rows: readonly PartitionOffset[] };

/** Throws `ArgumentError` unless exactly one scope option is set. */
async function scopeFrom(args: Arguments, groupId: string): Promise<Scope> {
  const topics = args.texts("topic").map(topicScope);
  const file = args.text("from-file");
  const scopes = [topics.length > 0, args.has("all-topics"), file !== undefined];
  if (scopes.filter(Boolean).length !== 1) {
    throw new ArgumentError(
      file === undefined
        ? "specify either --topic or --all-topics"
        : "--from-file cannot be combined with --topic or --all-topics",
    );
  }
  if (file === undefined) return topics.length > 0 ? { topics } : "committed";
  let text: string;
  try {
    text = decodeText(await Deno.readFile(file));
  } catch (error) {
    throw new ArgumentError(`--from-file: cannot read ${file}: ${(error as Error).message}`);
  }
  const rows = parseOffsets(text, groupId);
  if (rows.length === 0) throw new InputError(`${file} has no offsets for group ${groupId}`);
  return { rows };
}

function describe(monitored: MonitoredCluster, groupId: string): Promise<GroupDescription> {
  return readGroup(monitored, groupId, () => describeAnyGroup(monitored.cluster, groupId));
}

/**
 * Rejects an active group, whose members would overwrite the new offsets, and a group of an
 * unsupported type. A group that does not exist yet is accepted, so that offsets can be set before
 * its first member joins.
 */
async function groupToReset(
  monitored: MonitoredCluster,
  groupId: string,
  isShare: boolean,
): Promise<GroupRef> {
  const { cluster, monitor } = monitored;
  try {
    const { type, state, members } = await describe(monitored, groupId);
    if (isShare && type !== "Share") {
      throw new InputError(`--share: group ${groupId} already exists and has the type ${type}`);
    }
    if (state === "Empty") return { groupId, type };
    throw new KafkaError(
      "NON_EMPTY_GROUP",
      `group ${groupId} is ${state} with ${pluralize(members.length, "member")}; offsets ` +
        "can only be reset if the group is inactive, so stop its consumers first",
    );
  } catch (error) {
    if (!(error instanceof KafkaError) || error.errorName !== "GROUP_ID_NOT_FOUND") throw error;
    // Only the coordinator that has just responded can have this group.
    const { groups } = await listAvailableGroups(cluster, { states: [], types: [] }, monitor);
    if (groups.some((group) => group.groupId === groupId)) throw error;
    printError(`Group ${groupId} does not exist yet; committing offsets creates it.`);
    return { groupId, type: isShare ? "Share" : "Classic" };
  }
}

type Committed = ReadonlyMap<string, GroupOffset>;

/** Resolves the scope to partitions. Throws if a partition does not exist. */
async function selectPartitions(
  cluster: ClusterClient,
  scope: Scope,
  target: ResetTarget | null,
  groupId: string,
  committed: Committed,
): Promise<ResetRequest[]> {
  if (scope === "committed") {
    if (committed.size > 0) {
      return [...committed.values()].map((each) => ({ ...each, target: target! }));
    }
    throw new InputError(`group ${groupId} has no committed offsets; select topics with --topic`);
  }
  if ("rows" in scope) {
    return scope.rows.map(({ offset, ...row }) => ({ ...row, target: { to: "offset", offset } }));
  }
  const selected = new Map<string, ResetRequest>();
  for (const { topic, partitions } of scope.topics) {
    const existing = (await cluster.topic(topic)).partitions.map((p) => p.partitionIndex);
    for (const partition of partitions ?? existing) {
      if (!existing.includes(partition)) {
        throw new ArgumentError(`--topic: ${topic} has no partition ${partition}`);
      }
      selected.set(partitionName(topic, partition), { topic, partition, target: target! });
    }
  }
  return [...selected.values()];
}

function warnIfAdjusted({ topic, partition, requested, offset }: OffsetReset): void {
  const name = partitionName(topic, partition);
  if (requested === null) {
    printError(`${name}: no record at or after that time; using the latest offset ${offset}.`);
  } else if (requested !== offset) {
    const bound = requested > offset ? "higher than the latest" : "lower than the earliest";
    printError(`${name}: offset ${requested} is ${bound} offset; using ${offset}.`);
  }
}

/** Commits the offsets. Returns the successful resets and reports the failed ones. */
async function execute(
  cluster: ClusterClient,
  group: GroupRef,
  resets: readonly OffsetReset[],
): Promise<OffsetReset[]> {
  const failed = new Set<string>();
  for (const { topic, partition, errorCode } of await resetGroupOffsets(cluster, group, resets)) {
    const name = partitionName(topic, partition);
    failed.add(name);
    const joined = errorCode === ErrorCode.UNKNOWN_MEMBER_ID;
    const reason = joined ? "A member has joined the group." : errorMessage(errorCode);
    printError(`${PROGRAM}: ${errorName(errorCode)}: failed to reset ${name}: ${reason}`);
  }
  return resets.filter(({ topic, partition }) => !failed.has(partitionName(topic, partition)));
}

function printResets(args: Arguments, group: string, resets: readonly OffsetReset[]): void {
  if (args.has("json")) {
    const dryRun = !args.has("execute");
    for (const { topic, partition, before: oldOffset, offset: newOffset } of resets) {
      printJson({ group, topic, partition, oldOffset, newOffset, dryRun });
    }
    return;
  }
  if (args.has("export")) return resets.forEach((reset) => printLine(formatOffset(reset)));
  if (resets.length === 0) return;
  const rows = resets.map(({ topic, partition, before, offset }) => [
    topic,
    partition,
    before,
    offset,
  ]);
  table(["TOPIC", "PARTITION", "OLD-OFFSET", "NEW-OFFSET"], rows).forEach(printLine);
}

export const groupResetOffsets: Command = {
  name: "group reset-offsets",
  summary: "Reset a group's offsets (dry run without --execute)",
  usage: "group reset-offsets GROUP SCOPE TARGET [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    topic: {
      value: "TOPIC[:0,1,...]",
      letter: "t",
      repeated: true,
      summary: "Reset this topic, or only these partitions",
    },
    "all-topics": { summary: "Reset all partitions that have a committed offset" },
    "to-earliest": { summary: "Reset to the earliest offset" },
    "to-latest": { summary: "Reset to the latest offset" },
    "to-time": {
      value: "TIME",
      summary: "Reset to this time, such as -1h",
    },
    shift: { value: "N", summary: "Shift the committed offset by N, which can be negative" },
    "to-offset": { value: "N", summary: "Reset to this offset" },
    "from-file": {
      value: "FILE",
      summary: "Reset to the offsets in a CSV file: topic,partition,offset",
    },
    share: { summary: "If the group does not exist, create a share group" },
    execute: { summary: "Commit the new offsets (default: dry run)" },
    export: { summary: "Print the new offsets as CSV for --from-file" },
    json: JSON_OPTION,
  },
  notes: [
    "SCOPE is --topic or --all-topics. TARGET is --to-earliest, --to-latest, --to-time, " +
    "--to-offset",
    "or --shift. --from-file provides both.",
    `${TIME_HELP}\n`,
    "The group must have no active members. Offsets outside the log are clamped to its start " +
    "or end.",
    "If a selected partition is unavailable, nothing is committed.",
    "In a share group, this sets the start offsets and discards all delivery counts and",
    "acknowledgements of those partitions.",
    "To back up the current offsets, use `--all-topics --shift 0 --export`.",
  ].join("\n"),
  async run(args) {
    const groupId = onlyArgument(args, "group ID");
    const target = targetFrom(args);
    if (args.has("json") && args.has("export")) {
      throw new ArgumentError("--json and --export are mutually exclusive");
    }
    const scope = await scopeFrom(args, groupId);
    return await withMonitoredCluster(args, async (monitored) => {
      const { cluster } = monitored;
      const group = await groupToReset(monitored, groupId, args.has("share"));
      const committed = await groupOffsets(cluster, group);
      const selected = await selectPartitions(cluster, scope, target, groupId, committed);
      const resets = await planOffsetResets(monitored, selected, committed).catch((error) => {
        if (!(error instanceof ShiftWithoutOffsetError)) throw error;
        throw new InputError(`cannot shift ${error.partitionName}: it has no committed offset`);
      });
      resets.forEach(warnIfAdjusted);
      (await delayedJobLines(cluster, groupId, resets)).forEach(printError);
      if (!args.has("execute")) {
        printResets(args, groupId, resets);
        printError("Dry run: nothing was changed. Add --execute to commit these offsets.");
        return ExitCode.OK;
      }
      const applied = await execute(cluster, group, resets);
      printResets(args, groupId, applied);
      if (applied.length < resets.length) return ExitCode.FAILED;
      printError(
        `Reset the offsets of ${pluralize(applied.length, "partition")}.`,
      );
      return ExitCode.OK;
    });
  },
};

/** Returns the selected offsets, sorted and distinct. Throws if a scope selects none. */
async function selectOffsets(
  cluster: ClusterClient,
  group: GroupRef,
  scopes: readonly TopicScope[],
): Promise<GroupOffset[]> {
  const selected = new Map<string, GroupOffset>();
  for (const { topic, partitions } of scopes) {
    const offsets = await offsetsToDelete(cluster, group, topic, partitions ?? undefined);
    if (offsets.length === 0) {
      const scope = partitions === null ? topic : `${topic}:${partitions}`;
      throw new InputError(`group ${group.groupId} has no offsets for ${scope}`);
    }
    for (const each of offsets) selected.set(partitionName(topic, each.partition), each);
    for (const partition of partitions ?? []) {
      const name = partitionName(topic, partition);
      if (!selected.has(name)) printError(`Warning: the group has no offset for ${name}.`);
    }
  }
  return [...selected.values()].sort(comparePartitions);
}

/** Each topic takes one request, so a failure first names the topics that are already done. */
async function deleteByTopic(
  cluster: ClusterClient,
  group: GroupRef,
  offsets: readonly GroupOffset[],
): Promise<void> {
  const done: string[] = [];
  for (const [topic, ofTopic] of Map.groupBy(offsets, ({ topic }) => topic)) {
    try {
      await deleteGroupOffsets(cluster, group, ofTopic);
    } catch (error) {
      if (done.length > 0) {
        printError(`Deleted the offsets of ${done.join(", ")}, but failed at ${topic}.`);
      }
      throw error;
    }
    done.push(topic);
  }
}

/** An OffsetDelete response has no error message. */
function addRemedy(error: unknown): never {
  const isMirrored = error instanceof KafkaError && error.errorName === "POLICY_VIOLATION";
  throw isMirrored ? new KafkaError("POLICY_VIOLATION", SOURCE_OWNS_OFFSETS) : error;
}

export const groupDeleteOffsets: Command = {
  name: "group delete-offsets",
  summary: "Delete a group's offsets for a topic (dry run without --execute)",
  usage: "group delete-offsets GROUP --topic TOPIC [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    topic: {
      value: "TOPIC[:0,1,...]",
      letter: "t",
      repeated: true,
      summary: "Delete the offsets of this topic, or only of these partitions",
    },
    execute: { summary: "Delete the offsets (default: dry run)" },
    json: JSON_OPTION,
  },
  notes: "No member may consume the topic. A share group must have no members, and its offsets " +
    "can\nonly be deleted for a whole topic.",
  run(args) {
    const groupId = onlyArgument(args, "group ID");
    const scopes = args.texts("topic").map(topicScope);
    if (scopes.length === 0) throw new ArgumentError("specify --topic");
    return withMonitoredCluster(args, async (monitored) => {
      const { cluster } = monitored;
      const group = await describe(monitored, groupId);
      const offsets = await selectOffsets(cluster, group, scopes);
      if (args.has("execute")) await deleteByTopic(cluster, group, offsets).catch(addRemedy);
      if (args.has("json")) {
        for (const { topic, partition, offset } of offsets) {
          printJson({ group: groupId, topic, partition, offset, dryRun: !args.has("execute") });
        }
      } else {
        const rows = offsets.map(({ topic, partition, offset }) => [topic, partition, offset]);
        table(["TOPIC", "PARTITION", "OFFSET"], rows).forEach(printLine);
      }
      printError(
        args.has("execute")
          ? `Deleted the offsets of ${pluralize(offsets.length, "partition")}.`
          : "Dry run: nothing was changed. Add --execute to delete these offsets.",
      );
      return ExitCode.OK;
    });
  },
};
