/**
 * The commands that `tools` runs against both brokers, as a user would type them but without the
 * bootstrap option. They run in order, and each depends on the earlier ones.
 */
import { ONE_NODE_DEFAULTS } from "../../../config/broker/one_node_defaults.ts";
import { QUOTA_COMMANDS } from "./quota_commands.ts";
import { sorted, type ToolCommand } from "./tool_pair.ts";

/** Files that the commands refer to. */
export const COMMAND_FILES: Readonly<Record<string, unknown>> = {
  "delete.json": { version: 1, partitions: [{ topic: "orders", partition: 0, offset: 2 }] },
  "delete-too-far.json": {
    version: 1,
    partitions: [{ topic: "orders", partition: 0, offset: 99 }],
  },
  "move.json": { version: 1, partitions: [{ topic: "plain", partition: 0, replicas: [1] }] },
  "topics.json": { version: 1, topics: [{ topic: "plain" }] },
};

/** Masks numbers, which differ because each broker writes its own metadata log. */
const withoutNumbers = (output: string) => output.replace(/\d+ */g, "N ");

/** Also sorts the replicas, which are printed on one line in hash map order. */
const sortedReplicas = (output: string) =>
  withoutNumbers(output).split(/(?=\{"partition")|(?<=\}),?/).sort().join("\n");

/** Drops the configs whose defaults Takhin adjusts for a single node. */
const withoutOneNodeDefaults = (output: string) =>
  output.split("\n").filter((line) => {
    const [name] = line.trim().split("=");
    return !(name in ONE_NODE_DEFAULTS) && name !== "log.dirs";
  }).join("\n");

/** Takhin has one logger, whereas Kafka has one per class. */
const onlyRootLogger = (output: string) =>
  output.split("\n").filter((line) => !line.startsWith("  ") || line.startsWith("  root="))
    .join("\n");

const TOPICS: readonly ToolCommand[] = [
  { line: "kafka-topics --create --topic plain --partitions 3", expected: /Created topic plain/ },
  { line: "kafka-topics --create --topic plain", expected: /already exists/ },
  { line: "kafka-topics --create --topic plain --if-not-exists", expected: /^$/ },
  {
    line: "kafka-topics --create --topic tuned --config retention.ms=86400000 " +
      "--config cleanup.policy=compact,delete",
    expected: /Created topic tuned/,
  },
  { line: "kafka-topics --create --topic orders --partitions 1", expected: /Created topic orders/ },
  { line: "kafka-topics --create --topic x --config retention.ms=many", expected: /retention\.ms/ },
  { line: "kafka-topics --create --topic x --config no.such.key=1", expected: /no\.such\.key/ },
  { line: "kafka-topics --create --topic a/b", expected: /a\/b/ },
  { line: "kafka-topics --create --topic x --replication-factor 3", expected: /only 1 broker/ },
  {
    line: "kafka-topics --create --topic assigned --replica-assignment 1,1",
    expected: /Created topic assigned/,
  },
  { line: "kafka-topics --list", expected: /assigned\norders\nplain\ntuned/ },
  { line: "kafka-topics --describe", expected: /Topic: plain\tPartition: 2\tLeader: 1/ },
  { line: "kafka-topics --describe --topic tuned", expected: /cleanup\.policy=compact,delete/ },
  { line: "kafka-topics --describe --topic missing", expected: /missing/ },
  { line: "kafka-topics --describe --topic missing --if-exists", expected: /^$/ },
  { line: "kafka-topics --describe --topics-with-overrides", expected: /Topic: tuned/ },
  { line: "kafka-topics --describe --unavailable-partitions", expected: /^$/ },
  { line: "kafka-topics --describe --under-min-isr-partitions", expected: /^$/ },
  { line: "kafka-topics --alter --topic plain --partitions 5", expected: /^$/ },
  { line: "kafka-topics --alter --topic plain --partitions 2", expected: /5 partition/ },
  { line: "kafka-topics --delete --topic assigned", expected: /^$/ },
  { line: "kafka-topics --delete --topic missing", expected: /missing/ },
  { line: "kafka-topics --list", expected: /^orders\nplain\ntuned\n$/ },
];

const topicConfigs = "kafka-configs --entity-type topics";
const brokerConfigs = "kafka-configs --entity-type brokers";
const loggers = "kafka-configs --entity-type broker-loggers --entity-name 1";
const groups = "kafka-configs --entity-type groups --entity-name readers";

const CONFIGS: readonly ToolCommand[] = [
  {
    line: `${topicConfigs} --describe --entity-name tuned`,
    expected: /DYNAMIC_TOPIC_CONFIG:reten/,
  },
  { line: `${topicConfigs} --describe --entity-name tuned --all`, expected: /segment\.bytes=/ },
  {
    line: `${topicConfigs} --describe`,
    expected: /Dynamic configs for topic plain/,
    normalize: sorted,
  },
  {
    line: `${topicConfigs} --alter --entity-name plain ` +
      "--add-config max.message.bytes=2000000,retention.bytes=1000000",
    expected: /Completed updating config for topic plain/,
  },
  {
    line: `${topicConfigs} --describe --entity-name plain`,
    expected: /max\.message\.bytes=2000000/,
  },
  {
    line: `${topicConfigs} --alter --entity-name plain --delete-config retention.bytes`,
    expected: /Completed updating/,
  },
  {
    line: `${topicConfigs} --alter --entity-name plain --add-config max.message.bytes=-5`,
    expected: /InvalidConfigurationException/,
  },
  {
    line: `${topicConfigs} --describe --entity-name plain`,
    expected: /plain are:\n {2}max\S+ \S+ /,
  },
  { line: `${brokerConfigs} --describe --entity-name 1`, expected: /Dynamic configs for broker 1/ },
  {
    line: `${brokerConfigs} --describe --entity-name 1 --all`,
    expected: /num\.io\.threads=8/,
    normalize: withoutOneNodeDefaults,
  },
  {
    line: `${brokerConfigs} --alter --entity-name 1 --add-config log.cleaner.threads=2`,
    expected: /Completed updating config for broker 1/,
  },
  {
    line: `${brokerConfigs} --alter --entity-default --add-config message.max.bytes=2000000`,
    expected: /Completed updating default config/,
  },
  { line: `${brokerConfigs} --describe --entity-name 1`, expected: /log\.cleaner\.threads=2/ },
  { line: `${brokerConfigs} --describe --entity-default`, expected: /message\.max\.bytes=2000000/ },
  {
    line: `${brokerConfigs} --alter --entity-name 1 --add-config log.dirs=elsewhere`,
    expected: /InvalidRequestException/,
  },
  {
    line: `${brokerConfigs} --alter --entity-default --delete-config message.max.bytes`,
    expected: /Completed updating default config/,
  },
  {
    line: `${brokerConfigs} --describe --entity-default`,
    expected: /^Default configs for brokers/,
  },
  { line: `${loggers} --describe`, expected: /root=INFO/, normalize: onlyRootLogger },
  { line: `${loggers} --alter --add-config root=WARN`, expected: /Completed updating/ },
  { line: `${loggers} --describe`, expected: /root=WARN/, normalize: onlyRootLogger },
  { line: `${loggers} --alter --add-config root=LOUD`, expected: /InvalidConfigurationException/ },
  { line: `${loggers} --alter --add-config root=INFO`, expected: /Completed updating/ },
  { line: "kafka-configs --entity-type client-metrics --describe", expected: /^$/ },
  {
    line: `${groups} --alter --add-config consumer.session.timeout.ms=50000`,
    expected: /Completed updating config for group readers/,
  },
  { line: `${groups} --describe`, expected: /timeout\.ms=50000/ },
];

const consume = "kafka-console-consumer --topic orders --partition 0 --timeout-ms 20000";

const RECORDS: readonly ToolCommand[] = [
  {
    line: "kafka-console-producer --topic orders --reader-property parse.key=true " +
      "--reader-property parse.headers=true",
    input: "from:shop,kind:new\tanna\tone\nfrom:web\tbert\ttwo\nfrom:web\tanna\tthree\n" +
      "from:shop\tcarl\tvier, fünf\n",
    expected: /^$/,
  },
  {
    line: `${consume} --offset earliest --max-messages 4 --formatter-property print.key=true ` +
      "--formatter-property print.offset=true --formatter-property print.headers=true",
    expected: /Offset:3\tfrom:shop\tcarl\tvier, fünf/,
  },
  { line: `${consume} --offset 2 --max-messages 2`, expected: /^three\nvier, fünf\n/ },
  {
    line: "kafka-console-consumer --topic orders --partition 0 --timeout-ms 1000 --offset latest",
    expected: /total of 0 messages/,
  },
  { line: "kafka-get-offsets", expected: /^orders:0:4\nplain:0:0\n/ },
  { line: "kafka-get-offsets --topic orders --time earliest", expected: /^orders:0:0\n/ },
  { line: "kafka-get-offsets --topic orders --time latest", expected: /^orders:0:4\n/ },
  { line: "kafka-get-offsets --topic orders --time 0", expected: /^orders:0:0\n/ },
  { line: "kafka-get-offsets --topic-partitions orders:0,plain:1-3", expected: /plain:2:0\n$/ },
  { line: "kafka-get-offsets --topic missing", expected: /Could not match any/ },
  {
    line: "kafka-delete-records --offset-json-file FILES/delete.json",
    expected: /partition: orders-0\tlow_watermark: 2/,
  },
  {
    line: "kafka-delete-records --offset-json-file FILES/delete-too-far.json",
    expected: /OffsetOutOfRangeException/,
  },
  { line: "kafka-get-offsets --topic orders --time earliest", expected: /^orders:0:2\n/ },
  { line: `${consume} --offset earliest --max-messages 2`, expected: /^three\nvier, fünf\n/ },
];

const elect = "kafka-leader-election --election-type";
const reassign = "kafka-reassign-partitions";
const quorum = "kafka-metadata-quorum";

const CLUSTER: readonly ToolCommand[] = [
  { line: `${elect} preferred --all-topic-partitions`, expected: /^$/ },
  {
    line: `${elect} preferred --topic plain --partition 0`,
    expected: /Valid replica already elected/,
  },
  {
    line: `${elect} unclean --topic plain --partition 0`,
    expected: /Valid replica already elected/,
  },
  {
    line: `${elect} preferred --topic missing --partition 0`,
    expected: /UnknownTopicOrPartitionException/,
  },
  { line: `${reassign} --list`, expected: /No partition reassignments found/ },
  {
    line: `${reassign} --verify --reassignment-json-file FILES/move.json`,
    expected: /Reassignment of partition plain-0 is completed/,
  },
  {
    line: `${reassign} --generate --topics-to-move-json-file FILES/topics.json --broker-list 1`,
    expected: /Proposed partition reassignment/,
  },
  {
    line: `${reassign} --execute --reassignment-json-file FILES/move.json`,
    expected: /Successfully started partition reassignment/,
  },
  {
    line: "kafka-log-dirs --describe",
    expected: /"partition":"orders-0"/,
    normalize: sortedReplicas,
  },
  {
    line: `${quorum} describe --status`,
    expected: /LeaderId: +1\n[\s\S]*CurrentVoters: +\[\{"id": 1/,
    normalize: withoutNumbers,
  },
  { line: `${quorum} describe --replication`, expected: /Leader\t/, normalize: withoutNumbers },
  {
    line: `${quorum} describe --status`,
    expected: /MaxFollowerLag: +0\n/,
    toController: true,
    normalize: withoutNumbers,
  },
  { line: "kafka-cluster cluster-id", expected: /Cluster ID: / },
  { line: "kafka-cluster list-endpoints", expected: /unfenced +broker/ },
  { line: "kafka-cluster list-endpoints", expected: /null +controller/, toController: true },
  { line: "kafka-features describe", expected: /metadata\.version/, normalize: withoutNumbers },
  {
    line: "kafka-features describe",
    expected: /transaction\.version/,
    toController: true,
    normalize: withoutNumbers,
  },
  {
    line: "kafka-broker-api-versions",
    expected: /Produce\(0\): 0 to 13 \[usable: 13\]/,
  },
  { line: "kafka-acls --list", expected: /SecurityDisabledException/ },
  {
    line: "kafka-acls --add --allow-principal User:anna --operation Read --topic orders",
    expected: /SecurityDisabledException/,
  },
];

export const TOOL_COMMANDS: readonly ToolCommand[] = [
  ...TOPICS,
  ...CONFIGS,
  ...QUOTA_COMMANDS,
  ...RECORDS,
  ...CLUSTER,
];
