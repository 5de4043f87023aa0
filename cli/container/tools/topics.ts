/** `kafka-topics --list`, `--describe` and `--create`, with the output that scripts search. */
import { configValues, readConfigs, topicResource } from "../../../client/admin/configs.ts";
import { createTopics } from "../../../client/admin/create_topic.ts";
import type { ClusterClient, TopicMetadata } from "../../../client/cluster.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { type Command, ExitCode, InputError, keyValue, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { waitForBrokers } from "./wait.ts";

type Action = (cluster: ClusterClient, args: Arguments) => Promise<void>;

const ACTIONS: Readonly<Record<string, Action>> = { list, describe, create };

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
    topic: { value: "NAME", summary: "Topic to create, or regular expression to list or describe" },
    partitions: { value: "N", summary: "Number of partitions (default: the broker's)" },
    "replication-factor": { value: "N", summary: "Replication factor (default: the broker's)" },
    config: { value: "KEY=VALUE", repeated: true, summary: "Topic config to set" },
    "if-not-exists": { summary: "Succeed if the topic to create exists" },
    "if-exists": { summary: "Succeed if the topic to describe does not exist" },
    "exclude-internal": { summary: "Omit internal topics" },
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
    return withCluster(args, async (cluster) => {
      await waitForBrokers(cluster);
      await ACTIONS[actions[0]](cluster, args);
      return ExitCode.OK;
    });
  },
};

/** As in Kafka, `--topic` is a regular expression in which a comma separates alternatives. */
async function matchingTopics(cluster: ClusterClient, args: Arguments): Promise<TopicMetadata[]> {
  const text = args.text("topic") ?? ".*";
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
  const topics = await matchingTopics(cluster, args);
  if (topics.length === 0 && args.text("topic") !== undefined && !args.has("if-exists")) {
    throw new InputError(`Topic '${args.text("topic")}' does not exist as expected`);
  }
  for (const { name, topicId, partitions } of topics) {
    const overrides = configValues(await readConfigs(cluster, topicResource(name!)), "topic");
    const configs = Object.entries(overrides).map(([key, value]) => `${key}=${value}`);
    const sorted = partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
    printLine(
      `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${sorted.length}\t` +
        `ReplicationFactor: ${sorted[0]?.replicaNodes.length}\tConfigs: ${configs.join(",")}`,
    );
    for (const { partitionIndex, leaderId, replicaNodes, isrNodes } of sorted) {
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
  const name = args.text("topic");
  if (name === undefined) throw new ArgumentError("--create requires --topic");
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
