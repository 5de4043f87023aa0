/**
 * Known differences from Apache Kafka 4.4.0, with reasons. They are documented for users in
 * `docs/internals/protocol-differences.md` or `docs/reference/kafka-compatibility.md`.
 */
import { ErrorCode } from "../../../protocol/errors.ts";
import type { KnownDifference } from "./report.ts";
import { SHARE_DIFFERENCES } from "./share/known.ts";

/** Configs whose default differs from Kafka's. */
const DIFFERENT_DEFAULTS = [
  "controller.listener.names",
  "group.initial.rebalance.delay.ms",
  "listeners",
  "log.dir",
  "node.id",
  "offsets.topic.replication.factor",
  "process.roles",
  "socket.listen.backlog.size",
  "share.coordinator.state.topic.min.isr",
  "share.coordinator.state.topic.replication.factor",
  "transaction.state.log.min.isr",
  "transaction.state.log.replication.factor",
].map((name) => name.replaceAll(".", "\\."));

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  ...SHARE_DIFFERENCES,
  {
    label: /^Metadata (v\d+ creates|v0 unknown, no creation)$/,
    path: /topics\[.*\]\.(errorCode|topicId|partitions)/,
    reason: "Takhin waits for an auto-created topic; Kafka reports it as unknown until a retry",
  },
  {
    label: /^FindCoordinator v[123] over the request quota$/,
    path: /^$/,
    reason:
      "Kafka omits the throttle time from a FindCoordinator error but still mutes the channel",
  },
  {
    label: /^Produce .* null into /,
    path: /^$/,
    reason: "Kafka never responds to a Produce with null records; Takhin closes the connection",
  },
  {
    label: /^Produce .* lz4 corrupt into /,
    path: /errorCode$/,
    reason:
      "corruption in a compressed batch that must be rewritten is detected in a different order",
  },
  {
    label: /^Produce .* (into .*|random \d+)$/,
    path: /partitionResponses\[\d*\]\.errorMessage$/,
    reason:
      "Takhin reports why a batch is unreadable; Kafka returns UNKNOWN_SERVER_ERROR without a " +
      "message",
  },
  {
    label: /^AlterConfigs .* (resource twice|random \d+)$/,
    path: /^$/,
    reason: "Kafka never responds to an AlterConfigs with a duplicate resource; Takhin rejects it",
  },
  {
    label: /^IncrementalAlterConfigs .* operation (4|-1)$/,
    path: /error(Code|Message)$/,
    reason: "an unknown config operation is INVALID_REQUEST, not UNKNOWN_SERVER_ERROR",
  },
  {
    label:
      /^((Incremental)?AlterConfigs|DescribeClientQuotas|DescribeUserScramCredentials|ConsumerGroupHeartbeat) .*permissions \d+, as /,
    path: /errorMessage$/,
    reason: "an authorization error names the missing permission",
  },
  {
    label: /^StreamsGroupHeartbeat .*permissions/,
    path: /^errorMessage$/,
    reason: "an authorization error names the missing permission",
  },
  {
    label: /^StreamsGroupHeartbeat .* malformed: .* joins$/,
    path: /^error(Code|Message)$/,
    reason: "a malformed topology or tag list is reported as invalid, not as UNKNOWN_SERVER_ERROR",
  },
  {
    label: /^StreamsGroupHeartbeat .* has missed its tasks$/,
    path: /^(active|standby|warmup)Tasks$/,
    reason: "a member that reports other tasks than its assignment receives the assignment again",
  },
  {
    label: /^StreamsGroupHeartbeat .* streams failed creation: a joins$/,
    path: /^status\[0\]\.statusDetail$/,
    values: {
      kafka: "Internal topics are missing: changelog; " +
        "Creation failed: changelog (Unknown topic config name: no.such.key).",
      ours: "Internal topics are missing: changelog",
    },
    reason: "a failed creation is reported in the next heartbeat; Kafka is sometimes one earlier",
  },
  {
    label: /^ListGroups .* streams failed creation: NotReady$/,
    path: /^groups/,
    reason: "the state filter accepts NotReady as well as not_ready",
  },
  {
    label: /^CreateAcls .* (type 1|pattern [12]|operation 1|permission 1), as admin$/,
    path: /error(Code|Message)$/,
    reason: "an ACL for ANY or MATCH is INVALID_REQUEST, not UNKNOWN_SERVER_ERROR",
  },
  {
    label: /^AlterUserScramCredentials .* password of 0, as admin$/,
    path: /error(Code|Message)$/,
    reason: "an empty password is UNACCEPTABLE_CREDENTIAL, not UNKNOWN_SERVER_ERROR",
  },
  {
    label: /^IncrementalAlterConfigs .* config\.providers=","$/,
    path: /error(Code|Message)$/,
    reason: "a list of config providers with empty names is rejected",
  },
  {
    label: /^(CreatePartitions .* one twice, timeout 0|DeleteTopics .* timeout 0, 2 names)$/,
    path: /./,
    reason: "a timeout of zero is reported before other errors in the request",
  },
  {
    label: /^AddPartitionsToTxn .* batch: none$/,
    path: /^$/,
    reason: "Kafka never responds to an AddPartitionsToTxn without transactions; Takhin does",
  },
  {
    label: /^EndTxn v5 /,
    path: /^errorCode$/,
    values: { kafka: ErrorCode.INVALID_TXN_STATE, ours: ErrorCode.PRODUCER_FENCED },
    reason: "a commit after an abort is fenced, which Kafka Streams survives (KAFKA-20785)",
  },
  {
    label: /^OffsetFetch .*(consumers' fetches: no member, epoch|at random: )/,
    path: /^groups\[\d+\]\.errorCode$/,
    reason: "an epoch without a member is UNKNOWN_MEMBER_ID, not UNKNOWN_SERVER_ERROR",
  },
  {
    label:
      /^ConsumerGroup(Heartbeat|Describe) .* instances: (wrong member|unknown instance|described)/,
    path: /./,
    reason: "when a member changes its instance id, the old id is released immediately",
  },
  {
    label: /^ConsumerGroup(Heartbeat|Describe) \S+ assignors: .*(three|four|change)/,
    path: /(group|assignment|member)Epoch$/,
    reason: "while two assignors have equally many votes, Kafka bumps the epoch on every heartbeat",
  },
  {
    label: /^DescribeTopicPartitions .* name 0$/,
    path: /^topics\[\]/,
    reason: "an empty topic name is INVALID_TOPIC_EXCEPTION, not UNKNOWN_SERVER_ERROR",
  },
  {
    label: /^DescribeConfigs .* loggers, /,
    path: /^results\[0\]\.configs/,
    reason: "Takhin has one logger, root, and none of Kafka's Java classes",
  },
  {
    label: /^DescribeConfigs .*: broker, all with synonyms$/,
    path: new RegExp(`^results\\[0\\]\\.configs\\[(${DIFFERENT_DEFAULTS.join("|")})\\]`),
    reason: "Takhin's single-node defaults differ from Kafka's",
  },
  {
    label: /^DescribeConfigs .*: broker, /,
    path: /^results\[0\]\.configs\[(log\.dir|socket\.listen\.backlog\.size)\]\.value$/,
    reason: "the default log directory is ./data, and the default listen backlog is 1024",
  },
  {
    label: /^DescribeConfigs /,
    path: /\.configs\[.*(throttled\.rate|log\.dirs\.io\.max\.bytes\.per\.second)\]\.documentation$/,
    reason: "Takhin documents throttled rates, which Kafka does not",
  },
];
