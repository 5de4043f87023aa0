/**
 * Tool commands for groups without members: before any group exists, with manually committed
 * offsets, and after consumers have joined and left.
 */
import { hashOf } from "../../../lib/crypto/java_hash.ts";
import { ALL_RECORDS, TRADES_RECORDS } from "./group_topics.ts";
import { sorted, type ToolCommand } from "./tool_pair.ts";

/** `offsets.topic.num.partitions` on both brokers. */
export const OFFSETS_PARTITIONS = 50;

const TRADES_READ = new RegExp(`a total of ${TRADES_RECORDS} messages`);

/** Files that the commands refer to. */
export const GROUP_FILES: Readonly<Record<string, string>> = {
  "one-group.csv": "trades,0,7\ntrades,2,1\n",
  "two-groups.csv": "audit,trades,1,2\nledger,quotes,0,4\n",
  "broken.csv": "trades,first,0\n",
  "admin.properties": "client.id=auditor\n",
};

const groups = "kafka-consumer-groups";
const reset = `${groups} --reset-offsets`;
const audit = `${reset} --group audit`;

/** Returns the `__consumer_offsets` partition of a group. */
export const offsetsPartition = (group: string) => hashOf(group) % OFFSETS_PARTITIONS;

const WITHOUT_GROUPS: readonly ToolCommand[] = [
  { line: `${groups} --list`, expected: /^$/ },
  { line: `${groups} --list --state`, expected: /^GROUP +STATE +\n$/ },
  { line: `${groups} --list --type --state`, expected: /^GROUP +TYPE +STATE +\n$/ },
  { line: `${groups} --describe --all-groups`, expected: /^$/ },
  { line: `${groups} --delete --all-groups`, expected: /groups \(\) was successful/ },
  { line: "kafka-groups --list", expected: /^GROUP +TYPE +PROTOCOL +\n$/ },
  { line: `${groups} --describe --group missing`, expected: /GroupIdNotFoundException/ },
  { line: `${groups} --describe --group missing --members`, expected: /GroupIdNotFoundException/ },
  { line: `${groups} --describe --group missing --state`, expected: /GroupIdNotFoundException/ },
  { line: `${groups} --delete --group missing`, expected: /could not be deleted/ },
  { line: `${groups} --delete-offsets --group missing --topic trades`, expected: /does not exist/ },
  { line: `${audit} --to-current --all-topics --dry-run`, expected: /GROUP/ },
  { line: `${audit} --to-earliest --topic trades --export --dry-run`, expected: /^trades,2,0$/m },
  { line: `${groups} --list`, expected: /^$/ },
];

/** Offset resets for a group without members. The first one creates the group. */
const RESETS: readonly ToolCommand[] = [
  `--to-offset 4 --topic trades --execute`,
  `--to-earliest --topic trades`,
  `--to-earliest --topic trades --dry-run`,
  `--to-earliest --topic trades:0,2 --execute`,
  `--to-latest --topic trades:1 --topic quotes --execute`,
  `--to-latest --all-topics --dry-run`,
  `--to-current --all-topics --execute`,
  `--to-current --topic trades --topic quotes:1 --export --dry-run`,
  `--to-offset 99 --topic trades:0 --execute`,
  `--to-offset 0 --topic quotes --execute --timeout 20000`,
  `--shift-by -3 --topic trades:0,1 --execute`,
  `--shift-by 2 --topic trades:2 --execute`,
  `--shift-by 99 --topic trades:2 --dry-run`,
  `--shift-by -99 --all-topics --dry-run`,
  `--by-duration PT1H --topic trades --execute`,
  `--by-duration P20000D --topic trades --dry-run`,
  `--to-datetime 2023-11-15T01:00:00.000 --topic trades --execute`,
  `--to-datetime 2023-11-15T01:00:00.000+02:00 --topic trades --dry-run`,
  `--to-datetime 2099-01-01T00:00:00.000 --topic trades --dry-run`,
  `--from-file FILES/one-group.csv --dry-run`,
  `--from-file FILES/one-group.csv --execute --command-config FILES/admin.properties`,
  `--from-file FILES/one-group.csv --export --dry-run`,
].map((options) => ({
  line: `${audit} ${options}`,
  expected: options.includes("--export")
    ? /^(trades|quotes),\d,\d+\n/m
    : /GROUP[^]*\naudit +trades|\naudit +quotes/,
  normalize: sorted,
}));

const MULTI_GROUP_RESETS: readonly ToolCommand[] = [
  {
    line: `${audit} --group ledger --from-file FILES/two-groups.csv --execute`,
    expected: /ledger +quotes +0 +4/,
    normalize: sorted,
  },
  {
    line: `${audit} --group ledger --to-earliest --topic quotes --export --dry-run`,
    expected: /^ledger,quotes,1,0$/m,
    normalize: sorted,
  },
  {
    line: `${reset} --all-groups --shift-by 1 --topic quotes:0 --execute`,
    expected: /ledger +quotes +0 +5/,
    normalize: sorted,
  },
  {
    line: `${reset} --all-groups --to-current --all-topics --dry-run`,
    expected: /audit +trades +1/,
    normalize: sorted,
  },
];

const INVALID_RESETS: readonly ToolCommand[] = [
  { line: `${audit} --to-earliest --topic missing`, expected: /UnknownTopicOrPartitionException/ },
  { line: `${audit} --to-earliest --topic trades:7`, expected: /trades-7/ },
  { line: `${audit} --to-earliest --topic trades:x`, expected: /Invalid partition/ },
  { line: `${audit} --to-earliest --topic trades:1:2`, expected: /Invalid topic arg/ },
  { line: `${audit} --to-datetime yesterday --topic trades`, expected: /ParseException/ },
  { line: `${audit} --by-duration 3h --topic trades`, expected: /DateTimeParseException/ },
  { line: `${audit} --to-offset many --topic trades`, expected: /many/ },
  { line: `${reset} --group other --shift-by 1 --topic trades`, expected: /no current committed/ },
  {
    line: `${audit} --from-file FILES/broken.csv`,
    expected: /No reset plan for group audit/,
  },
  { line: `${audit} --from-file FILES/missing.csv`, expected: /missing\.csv/ },
  { line: `${audit} --to-earliest`, expected: /reset scopes should be defined/ },
  {
    line: `${audit} --topic trades`,
    expected: /Option '--reset-offsets' requires|requires one of/,
  },
  { line: `${audit} --to-earliest --to-latest --topic trades`, expected: /can't be used with/ },
  {
    line: `${audit} --to-earliest --topic trades --dry-run --execute`,
    expected: /only accepts one of/,
  },
  { line: `${reset} --to-earliest --topic trades`, expected: /takes one of these options/ },
];

const QUERIES: readonly ToolCommand[] = [
  { line: `${groups} --list`, expected: /^audit\n/m, normalize: sorted },
  { line: `${groups} --list --state`, expected: /^audit +Empty/m, normalize: sorted },
  { line: `${groups} --list --state Empty`, expected: /^ledger +Empty/m, normalize: sorted },
  { line: `${groups} --list --state Stable`, expected: /^GROUP +STATE +\n$/ },
  { line: `${groups} --list --state empty,dead`, expected: /^ledger +Empty/m, normalize: sorted },
  { line: `${groups} --list --state Asleep`, expected: /Invalid state list/ },
  { line: `${groups} --list --type`, expected: /^audit +Classic/m, normalize: sorted },
  { line: `${groups} --list --type classic`, expected: /^audit +Classic/m, normalize: sorted },
  { line: `${groups} --list --type consumer`, expected: /^GROUP +TYPE +\n$/ },
  { line: `${groups} --list --type share`, expected: /Invalid types list/ },
  {
    line: `${groups} --list --type classic --state Empty`,
    expected: /^audit +Classic +Empty/m,
    normalize: sorted,
  },
  {
    line: `${groups} --describe --group audit`,
    expected: /no active members[^]*|audit +trades +0/,
  },
  { line: `${groups} --describe --group audit --offsets --verbose`, expected: /LEADER-EPOCH/ },
  { line: `${groups} --describe --group audit --members`, expected: /no active members/ },
  { line: `${groups} --describe --group audit --members --verbose`, expected: /no active members/ },
  { line: `${groups} --describe --group audit --state`, expected: /:PORT +\(1\) +- +Empty +0/ },
  {
    line: `${groups} --describe --group audit --state --verbose`,
    expected: /TARGET-ASSIGNMENT-EPOCH/,
  },
  { line: `${groups} --describe --group audit --group ledger`, expected: /ledger +quotes +0 +5/ },
  { line: `${groups} --describe --all-groups --offsets`, expected: /ledger +quotes +0 +5/ },
  { line: `${groups} --describe --all-groups --state`, expected: /ledger/ },
  { line: `${groups} --describe --all-groups --members --verbose`, expected: /ledger/ },
  { line: `${groups} --describe`, expected: /takes one of these options/ },
  { line: `${groups} --describe --group audit --members --state`, expected: /at most one of/ },
  {
    line: `${groups} --list --delete-offsets --group audit --topic trades`,
    expected: /can't be used with/,
  },
  { line: `${groups} --validate-regex trades.*`, expected: /is valid/ },
  { line: `${groups} --validate-regex trades(`, expected: /is invalid/ },
];

const list = "kafka-groups --list";

export const KAFKA_GROUPS: readonly ToolCommand[] = [
  { line: list, expected: /^audit +Classic/m, normalize: sorted },
  { line: `${list} --consumer`, expected: /^audit +Classic/m, normalize: sorted },
  { line: `${list} --group-type classic`, expected: /^audit +Classic/m, normalize: sorted },
  { line: `${list} --group-type consumer`, expected: /^GROUP +TYPE +PROTOCOL/m, normalize: sorted },
  { line: `${list} --protocol consumer`, expected: /^GROUP +TYPE +PROTOCOL/m, normalize: sorted },
  { line: `${list} --protocol connect`, expected: /^GROUP +TYPE +PROTOCOL/m, normalize: sorted },
  {
    line: `${list} --group-type classic --protocol consumer`,
    expected: /^GROUP +TYPE +PROTOCOL/m,
    normalize: sorted,
  },
  { line: `${list} --share`, expected: /^GROUP +TYPE +PROTOCOL +\n$/ },
  { line: `${list} --streams`, expected: /^GROUP +TYPE +PROTOCOL +\n$/ },
  { line: `${list} --group-type share`, expected: /^GROUP +TYPE +PROTOCOL +\n$/ },
  { line: `${list} --group-type herd`, expected: /must be a valid group type/ },
  { line: `${list} --consumer --share`, expected: /can't be used with/ },
  { line: "kafka-groups", expected: /exactly one action/ },
];

const consume =
  `kafka-console-consumer --topic trades --max-messages ${TRADES_RECORDS} --timeout-ms 20000`;

/** Keeps only the consumed MB and record count from the performance figures. */
const onlyConsumed = (output: string) =>
  output.split("\n").map((line) => line.split(", ")).map((words) =>
    words.length > 5 ? `${words[2]}, ${words[4]}` : words.join(", ")
  ).join("\n");

const CONSUMERS: readonly ToolCommand[] = [
  { line: `${consume} --group shop --from-beginning`, expected: TRADES_READ, normalize: sorted },
  { line: `${groups} --describe --group shop`, expected: /shop +trades +0 +11 +11 +0 +- +- +-/ },
  {
    line: `${consume} --group shelf --from-beginning --command-property group.protocol=consumer`,
    expected: TRADES_READ,
    normalize: sorted,
  },
  {
    line: `${groups} --describe --group shelf --offsets`,
    expected: /shelf +trades +0 +11 +11 +0 +-/,
  },
  { line: `${groups} --describe --group shelf --state --verbose`, expected: /Empty/ },
  {
    line:
      `kafka-consumer-perf-test --topic trades --num-records ${TRADES_RECORDS} --group measured`,
    expected: new RegExp(`, ${TRADES_RECORDS}, `),
    normalize: onlyConsumed,
  },
  {
    line: `kafka-consumer-perf-test --include (trades|quotes) --num-records ${ALL_RECORDS} ` +
      "--group measured-all --hide-header",
    expected: new RegExp(`, ${ALL_RECORDS}, `),
    normalize: onlyConsumed,
  },
  {
    line: `${groups} --describe --group measured --offsets --verbose`,
    expected: /trades +0 +0 +11 /,
  },
  { line: `${groups} --describe --group measured-all`, expected: /measured-all +quotes +1 +5 +5/ },
  { line: `${groups} --list --type consumer`, expected: /^shelf +Consumer/m },
  {
    line: `${groups} --list --state --type`,
    expected: /^shelf +Consumer +Empty/m,
    normalize: sorted,
  },
  {
    line: `${reset} --group shelf --to-earliest --topic trades --execute`,
    expected: /shelf +trades +2/,
    normalize: sorted,
  },
  { line: `${groups} --describe --group shelf`, expected: /shelf +trades +0 +0 +11 +11/ },
];

const deleteOffsets = `${groups} --delete-offsets --group`;

const DELETIONS: readonly ToolCommand[] = [
  { line: `${deleteOffsets} audit --topic trades:0`, expected: /trades +0 +Successful/ },
  {
    line: `${deleteOffsets} audit --topic quotes --topic trades:1,2`,
    expected: /quotes +1 +Successful/,
  },
  { line: `${deleteOffsets} audit --topic quotes`, expected: /Successful/ },
  { line: `${deleteOffsets} ledger --topic missing`, expected: /missing +- +Error/ },
  { line: `${deleteOffsets} ledger --topic quotes:9`, expected: /quotes +9/ },
  { line: `${deleteOffsets} shelf --topic trades:1`, expected: /trades +1 +Successful/ },
  { line: `${groups} --delete-offsets --group ledger`, expected: /takes the following options/ },
  { line: `${groups} --list`, expected: /^ledger$/m, normalize: sorted },
  { line: `${groups} --describe --group audit`, expected: /audit/ },
  { line: `${groups} --delete --group shop --group missing`, expected: /missing/ },
  { line: `${groups} --delete --group shelf`, expected: /Deletion of requested consumer groups/ },
  {
    line: `${groups} --delete --group measured --topic trades`,
    expected: /does not support topic/,
  },
  { line: `${groups} --delete`, expected: /takes one of these options/ },
  { line: `${groups} --list`, expected: /^ledger$/m, normalize: sorted },
];

/** The order matters. */
export const GROUP_COMMANDS: readonly ToolCommand[] = [
  ...WITHOUT_GROUPS,
  ...RESETS,
  ...MULTI_GROUP_RESETS,
  ...INVALID_RESETS,
  ...QUERIES,
  ...KAFKA_GROUPS,
  ...CONSUMERS,
  ...DELETIONS,
];
