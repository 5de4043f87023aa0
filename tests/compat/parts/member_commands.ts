/**
 * Tool commands for groups with members: in every protocol and state while the members hold their
 * partitions, and after they have left. Also compares the records that the coordinators wrote.
 */
import { HELD_MS } from "./held_groups.ts";
import { KAFKA_GROUPS, offsetsPartition } from "./group_commands.ts";
import { sorted, type ToolCommand } from "./tool_pair.ts";

const classic = (strategy: string) =>
  `group.protocol=classic heartbeat.interval.ms=300 partition.assignment.strategy=org.apache.kafka.clients.consumer.${strategy}`;
const consumerProtocol = "group.protocol=consumer";

/** The member arguments for HoldingMembers.java, by group. */
const MEMBERS_BY_GROUP: Readonly<Record<string, readonly string[]>> = {
  // Classic protocol with static members, so the assignment is deterministic.
  range: ["one", "two"].map((name) =>
    `trades,quotes 6 client.id=${name} group.instance.id=${name} ${classic("RangeAssignor")}`
  ),
  sticky: ["one", "two"].map((name) =>
    `trades,quotes 6 client.id=${name} ${classic("CooperativeStickyAssignor")}`
  ),
  uniform: ["one", "two"].map((name) => `trades 4 client.id=${name} ${consumerProtocol}`),
  "remote-range": ["one", "two"].map((name) =>
    `trades,quotes 6 client.id=${name} group.instance.id=${name} client.rack=r-${name} ${consumerProtocol} ` +
    "group.remote.assignor=range"
  ),
  pattern: [`~trad.* 4 client.id=one ${consumerProtocol}`],
  // One member has been upgraded to the consumer protocol and one has not (KIP-848).
  upgrading: [
    `trades 4 client.id=one ${classic("CooperativeStickyAssignor")}`,
    `trades 4 client.id=two ${consumerProtocol}`,
  ],
};

export const HOLDING_MEMBERS: readonly string[] = Object.entries(MEMBERS_BY_GROUP).flatMap((
  [group, members],
) => members.map((member) => `${member} group.id=${group}`));

const groups = "kafka-consumer-groups";
const describe = `${groups} --describe --group`;
const reset = `${groups} --reset-offsets --group`;

/** Returns every variant of `--describe` for a group. */
function describeCommands(group: string, state: string): ToolCommand[] {
  const row = new RegExp(`^${group} `, "m");
  const variants = ["", " --offsets --verbose", " --members", " --members --verbose"];
  return [
    {
      line: `${describe} ${group} --state`,
      expected: new RegExp(`^${group} .* ${state} `, "m"),
      retryUntilMatch: true,
    },
    { line: `${describe} ${group} --state --verbose`, expected: row },
    ...variants.map((options) => ({
      line: `${describe} ${group}${options}`,
      expected: state === "Stable" ? row : /is rebalancing/,
      normalize: sorted,
    })),
  ];
}

const LISTS: readonly ToolCommand[] = [
  { line: `${groups} --list`, expected: /^range$/m, normalize: sorted },
  {
    line: `${groups} --list --state --type`,
    expected: /^range +Classic +Stable/m,
    normalize: sorted,
  },
  { line: `${groups} --list --state Stable`, expected: /^upgrading +Stable/m, normalize: sorted },
  { line: `${groups} --list --state reconciling`, expected: /^reconciling +R/m, normalize: sorted },
  {
    line: `${groups} --list --state PreparingRebalance,CompletingRebalance`,
    expected: /^completing +C/m,
    normalize: sorted,
  },
  {
    line: `${groups} --list --type consumer`,
    expected: /^upgrading +Consumer/m,
    normalize: sorted,
  },
  {
    line: `${groups} --list --type classic --state stable`,
    expected: /^sticky +Classic +Stable/m,
    normalize: sorted,
  },
  { line: `${groups} --describe --all-groups`, expected: /^uniform +trades/m, normalize: sorted },
  {
    line: `${groups} --describe --all-groups --members`,
    expected: /^uniform /m,
    normalize: sorted,
  },
  { line: `${groups} --describe --all-groups --state`, expected: /^uniform /m },
  { line: `${describe} workers`, expected: /not a consumer group/ },
  { line: `${describe} workers --members`, expected: /not a consumer group/ },
  { line: `${groups} --delete --group workers`, expected: /GroupNotEmptyException/ },
];

const REJECTED_COMMANDS: readonly ToolCommand[] = ["range", "uniform"].flatMap((group) => [
  {
    line: `${reset} ${group} --to-earliest --topic trades --execute`,
    expected: /can only be reset if .* but the current state is Stable/,
  },
  { line: `${reset} ${group} --to-latest --all-topics --dry-run`, expected: /is Stable/ },
  { line: `${groups} --delete --group ${group}`, expected: /GroupNotEmptyException/ },
  {
    line: `${groups} --delete --group ledger --group ${group}`,
    expected: /deleted successfully: 'ledger'|could not be deleted/,
    normalize: sorted,
  },
  {
    line: `${groups} --delete-offsets --group ${group} --topic trades`,
    expected: /GroupSubscribedToTopicException/,
  },
  {
    line: `${groups} --delete-offsets --group ${group} --topic trades:1 --topic spare`,
    expected: /spare +0 +Successful/,
  },
]);

/** Returns one line for each `__consumer_offsets` record in the output of DumpLogSegments. */
function recordLines(output: string): string[] {
  const pattern = /^\| .* keySize: (\d+) valueSize: (-?\d+) .* key: (\{.*\}) payload: (.*)$/gm;
  return [...output.matchAll(pattern)].map(([, keySize, valueSize, key, value]) =>
    `{"key":${key},"value":${
      value === "<DELETE>" ? null : value
    },"sizes":[${keySize},${valueSize}]}`
  );
}

/** Keeps the last record of each key, as compaction would. */
function lastRecordLines(output: string): string {
  const keyOf = (line: string) => line.slice(0, line.indexOf(`,"value":`));
  return [...new Map(recordLines(output).map((line) => [keyOf(line), line])).values()].join("\n");
}

/** Sorts members and topics, which are in the hash map order of random IDs. */
const sortArrays = (_: string, value: unknown) =>
  Array.isArray(value) && value.every((each) => typeof each === "object")
    ? value.map((each) => JSON.stringify(each, sortArrays)).sort()
    : value;

/** Masks timestamps, hashes of random IDs, and metadata log offsets. */
const normalizeRecords = (output: string) =>
  output.split("\n").map((line) => {
    if (!line.startsWith("{")) return line;
    const masked = line.replace(/("version":)\d+(?=,"timestamp":)/g, '$1"(offset)"')
      .replace(/("\w*[tT]imestamp":)\d{13}/g, '$1"(time)"')
      .replace(/("metadataHash":)-?\d+/g, '$1"(hash)"');
    return JSON.stringify(JSON.parse(masked), sortArrays);
  }).join("\n");

const normalizeAndSortRecords = (output: string) => sorted(normalizeRecords(output));

const offsetsFile = (partition: number | "*") =>
  `DATA/__consumer_offsets-${partition}/00000000000000000000.log`;
const dump = "kafka-dump-log --offsets-decoder --files";

/** Puts each object on a separate line, because the formatters print no delimiter. */
const objects = (output: string) => output.replaceAll("}{", "}\n{");

function formatted(formatter: string, group: string): ToolCommand {
  return {
    line: `kafka-console-consumer --topic __consumer_offsets --partition ${
      offsetsPartition(group)
    } --offset earliest --timeout-ms 2000 --formatter org.apache.kafka.tools.consumer.${formatter}`,
    expected: new RegExp(`"group":"${group}"`),
    select: objects,
    normalize: normalizeRecords,
  };
}

const WRITTEN: readonly ToolCommand[] = [
  {
    line: `${dump} ${offsetsFile(offsetsPartition("audit"))}`,
    expected: /"group":"audit"/,
    select: (output) => recordLines(output).join("\n"),
    normalize: normalizeRecords,
  },
  {
    line: `${dump} ${offsetsFile("*")}`,
    expected: /"groupId":"uniform"/,
    select: lastRecordLines,
    normalize: normalizeAndSortRecords,
  },
  formatted("OffsetsMessageFormatter", "range"),
  formatted("GroupMetadataMessageFormatter", "range"),
];

/** Runs before the members join. */
export const MEMBER_CONFIGS: readonly ToolCommand[] = [
  {
    line: "kafka-configs --entity-type groups --entity-name assigning --alter " +
      `--add-config consumer.assignment.interval.ms=${HELD_MS}`,
    expected: /Completed updating config for group assigning/,
  },
  {
    line: "kafka-configs --entity-type groups --entity-name assigning --describe",
    expected: /consumer\.assignment\.interval\.ms=/,
  },
];

/** Runs while the members hold their partitions. */
export const MEMBER_COMMANDS: readonly ToolCommand[] = [
  ...describeCommands("assigning", "Assigning"),
  ...describeCommands("reconciling", "Reconciling"),
  ...describeCommands("rebalancing", "PreparingRebalance"),
  ...describeCommands("completing", "CompletingRebalance"),
  ...LISTS,
  ...Object.keys(MEMBERS_BY_GROUP).flatMap((group) => describeCommands(group, "Stable")),
  ...KAFKA_GROUPS,
  ...REJECTED_COMMANDS,
  ...WRITTEN,
];

/** Runs after the members have left. */
export const EMPTIED_COMMANDS: readonly ToolCommand[] = [
  { line: `${groups} --list --state --type`, expected: /^range +\w+ +Empty/m, normalize: sorted },
  { line: `${groups} --describe --all-groups`, expected: /^uniform +trades/m, normalize: sorted },
  { line: `${groups} --describe --all-groups --state --verbose`, expected: /^uniform /m },
  {
    line: `${reset} uniform --shift-by 1 --all-topics --execute`,
    expected: /4\n/,
    normalize: sorted,
  },
  {
    line: `${reset} range --to-latest --topic trades --execute`,
    expected: /11\n/,
    normalize: sorted,
  },
  { line: `${groups} --delete --group sticky --group pattern`, expected: /was successful/ },
  { line: "kafka-topics --delete --topic quotes", expected: /^$/ },
  {
    line: `${groups} --describe --group measured-all`,
    expected: /^(?![^]*quotes)[^]*measured-all/,
    retryUntilMatch: true,
  },
  { line: `${groups} --describe --all-groups`, expected: /^uniform +trades/m, normalize: sorted },
  {
    line: `${dump} ${offsetsFile("*")}`,
    expected: /"groupId":"uniform"/,
    select: lastRecordLines,
    normalize: normalizeAndSortRecords,
  },
];
