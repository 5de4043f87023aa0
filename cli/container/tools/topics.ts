/** `kafka-topics --list`, `--describe` and `--create`, with the output that scripts search. */
import { configValues, readConfigs, topicResource } from "../../../client/admin/configs.ts";
import { createTopics } from "../../../client/admin/create_topic.ts";
import type { ClusterClient, TopicMetadata } from "../../../client/cluster.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { topicNameProblem } from "../../../protocol/topic_name.ts";
import { type Command, ExitCode, InputError, keyValue, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { rejectOptions } from "./arguments.ts";
import { waitForBrokers } from "./wait.ts";

type Action = (cluster: ClusterClient, args: Arguments) => Promise<void>;

const ACTIONS: Readonly<Record<string, Action>> = { list, describe, create };

type Partition = TopicMetadata["partitions"][number];

/** A partition is described if it matches any of the given filters. */
const FILTERS: Readonly<Record<string, (partition: Partition, minIsr: number) => boolean>> = {
  "under-replicated-partitions": ({ isrNodes, replicaNodes }) =>
    isrNodes.length < replicaNodes.length,
  "unavailable-partitions": ({ leaderId }) => leaderId < 0,
  "under-min-isr-partitions": ({ leaderId, isrNodes }, minIsr) =>
    leaderId < 0 || isrNodes.length < minIsr,
  "at-min-isr-partitions": ({ isrNodes }, minIsr) => isrNodes.length === minIsr,
};

/** The options that apply only to some actions. */
const ACTION_OPTIONS: Readonly<Record<string, readonly string[]>> = {
  list: ["exclude-internal"],
  describe: ["exclude-internal", "if-exists", ...Object.keys(FILTERS)],
  create: ["partitions", "replication-factor", "config", "if-not-exists"],
};

export const kafkaTopics: Command = {
  name: "kafka-topics",
  summary: "List, describe or create topics",
  usage: "--kafka-tool kafka-topics --list|--describe|--create [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    list: { summary: "List topics" },
    describe: { summary: "Show the partitions and configs of topics" },
    create: { summary: "Create a topic" },
    alter: { summary: "Not supported; use `takhin topic alter`" },
    delete: { summary: "Not supported; use `takhin topic delete`" },
    zookeeper: { value: "HOST:PORT", summary: "Not supported; use --bootstrap-server" },
    topic: {
      value: "NAME",
      repeated: true,
      summary: "Topic to create, or regular expression to list or describe",
    },
    partitions: { value: "N", summary: "Number of partitions (default: the broker's)" },
    "replication-factor": { value: "N", summary: "Replication factor (default: the broker's)" },
    config: { value: "KEY=VALUE", repeated: true, summary: "Topic config to set" },
    "if-not-exists": { summary: "Succeed if the topic to create exists" },
    "if-exists": { summary: "Succeed if the topic to describe does not exist" },
    "exclude-internal": { summary: "Omit internal topics" },
    "under-replicated-partitions": { summary: "Describe partitions with replicas outside the ISR" },
    "unavailable-partitions": { summary: "Describe partitions without a leader" },
    "under-min-isr-partitions": { summary: "Describe partitions below min.insync.replicas" },
    "at-min-isr-partitions": { summary: "Describe partitions at min.insync.replicas" },
  },
  run(args) {
    noArguments(args);
    if (args.text("zookeeper") !== undefined) {
      throw new ArgumentError("--zookeeper is not supported; use --bootstrap-server");
    }
    for (const name of ["alter", "delete"].filter((each) => args.has(each))) {
      throw new ArgumentError(`--${name} is not supported; use \`takhin topic ${name}\``);
    }
    const actions = Object.keys(ACTIONS).filter((name) => args.has(name));
    if (actions.length !== 1) {
      throw new ArgumentError("specify exactly one of --list, --describe and --create");
    }
    const others = Object.values(ACTION_OPTIONS).flat()
      .filter((name) => !ACTION_OPTIONS[actions[0]].includes(name));
    rejectOptions(args, others, `--${actions[0]}`);
    return withCluster(args, async (cluster) => {
      await waitForBrokers(cluster);
      await ACTIONS[actions[0]](cluster, args);
      return ExitCode.OK;
    });
  },
};

/** As in Kafka, `--topic` is a regular expression in which a comma separates alternatives. */
async function matchingTopics(
  cluster: ClusterClient,
  args: Arguments,
  text = args.texts("topic").join(",") || ".*",
): Promise<TopicMetadata[]> {
  let pattern: RegExp;
  try {
    pattern = new RegExp(`^(?:${text.replaceAll(" ", "").replaceAll(",", "|")})$`);
  } catch {
    throw new ArgumentError(`--topic: "${text}" is not a valid regular expression`);
  }
  const { topics } = await cluster.metadata(null);
  return topics
    .filter(({ name, isInternal }) =>
      pattern.test(name!) && !(isInternal && args.has("exclude-internal"))
    )
    .sort((a, b) => a.name! < b.name! ? -1 : 1);
}

async function list(cluster: ClusterClient, args: Arguments): Promise<void> {
  for (const { name } of await matchingTopics(cluster, args)) printLine(name!);
}

async function describe(cluster: ClusterClient, args: Arguments): Promise<void> {
  for (const text of args.has("if-exists") ? [] : args.texts("topic")) {
    if ((await matchingTopics(cluster, args, text)).length > 0) continue;
    throw new InputError(`Topic '${text}' does not exist as expected`);
  }
  const filters = Object.keys(FILTERS).filter((name) => args.has(name));
  for (const { name, topicId, partitions } of await matchingTopics(cluster, args)) {
    const all = await readConfigs(cluster, topicResource(name!));
    const overrides = configValues(all, "topic");
    const configs = Object.entries(overrides).map(([key, value]) => `${key}=${value}`);
    const sorted = partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
    if (filters.length === 0) {
      printLine(
        `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${sorted.length}\t` +
          `ReplicationFactor: ${sorted[0]?.replicaNodes.length}\tConfigs: ${configs.join(",")}`,
      );
    }
    const minIsr = Number(configValues(all)["min.insync.replicas"]);
    const shown = sorted.filter((partition) =>
      filters.length === 0 || filters.some((filter) => FILTERS[filter](partition, minIsr))
    );
    for (const { partitionIndex, leaderId, replicaNodes, isrNodes } of shown) {
      printLine(
        `\tTopic: ${name}\tPartition: ${partitionIndex}\tLeader: ${
          leaderId < 0 ? "none" : leaderId
        }` +
          `\tReplicas: ${replicaNodes.join(",")}\tIsr: ${isrNodes.join(",")}`,
      );
    }
  }
}

async function create(cluster: ClusterClient, args: Arguments): Promise<void> {
  const names = new Set(args.texts("topic"));
  if (names.size === 0) throw new ArgumentError("--create requires --topic");
  for (const problem of [...names].map(topicNameProblem)) {
    if (problem !== null) throw new KafkaError("INVALID_TOPIC_EXCEPTION", problem);
  }
  for (const name of names) await createOne(cluster, args, name);
}

async function createOne(cluster: ClusterClient, args: Arguments, name: string): Promise<void> {
  const [{ error }] = await createTopics(cluster, [{
    name,
    partitions: args.integer("partitions", 1),
    replicationFactor: args.integer("replication-factor", 1),
    configs: args.texts("config").map((text) => keyValue(text, "config")),
  }]);
  if (error?.errorName === "TOPIC_ALREADY_EXISTS" && args.has("if-not-exists")) return;
  if (error !== null) throw error;
  printLine(`Created topic ${name}.`);
}
