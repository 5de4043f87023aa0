/** `topic create|list|describe|delete|alter`. */
import { type ClusterClient, requireNoError, type TopicMetadata } from "../../client/cluster.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import {
  type Command,
  ExitCode,
  JSON_OPTION,
  keyValue,
  noArguments,
  onlyArgument,
  PROGRAM,
} from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";

const TIMEOUT_MS = 30_000;

export const TOPIC_RESOURCE = 2;
const TOPIC_CONFIG_SOURCE = 1;
const SET = 0;
const DELETE = 1;

/** Selects the broker's default partition count or replication factor. */
const BROKER_DEFAULT = -1;

const CONFIG_OPTION = {
  value: "KEY=VALUE",
  letter: "c",
  repeated: true,
  summary: "Topic config to set",
} as const;

function configsFrom(args: Arguments): [key: string, value: string][] {
  return args.texts("config").map((text) => keyValue(text, "config"));
}

export const topicCreate: Command = {
  name: "topic create",
  summary: "Create a topic",
  usage: "topic create NAME [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    partitions: {
      value: "N",
      letter: "p",
      summary: "Number of partitions (default: the broker's num.partitions)",
    },
    "replication-factor": {
      value: "N",
      letter: "r",
      summary: "Replication factor (default: the broker's default)",
    },
    config: CONFIG_OPTION,
    "if-not-exists": { summary: "Succeed if the topic already exists" },
  },
  run: (args) =>
    withCluster(args, async (cluster) => {
      const name = onlyArgument(args, "topic name");
      const response = await cluster.request(CreateTopics, {
        topics: [{
          name,
          numPartitions: args.integer("partitions", 1) ?? BROKER_DEFAULT,
          replicationFactor: args.integer("replication-factor", 1) ?? BROKER_DEFAULT,
          configs: configsFrom(args).map(([name, value]) => ({ name, value })),
        }],
        timeoutMs: TIMEOUT_MS,
      });
      const [{ errorCode, errorMessage, numPartitions }] = response.topics;
      if (errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && args.has("if-not-exists")) {
        printLine(`Topic ${name} already exists.`);
        return ExitCode.OK;
      }
      requireNoError(errorCode, errorMessage);
      printLine(`Created topic ${name} with ${pluralize(numPartitions, "partition")}.`);
      return ExitCode.OK;
    }),
};

export const topicList: Command = {
  name: "topic list",
  summary: "List topics",
  usage: "topic list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const { topics } = await cluster.metadata(null);
      for (const topic of topics.sort((a, b) => a.name! < b.name! ? -1 : 1)) {
        printLine(
          args.has("json")
            ? JSON.stringify({
              name: topic.name,
              id: topic.topicId,
              partitions: topic.partitions.length,
            })
            : topic.name!,
        );
      }
      return ExitCode.OK;
    });
  },
};

/** Returns the topic-level overrides in a DescribeConfigs result. */
export function configOverridesOf(
  configs: readonly { name: string; value: string | null; configSource: number }[],
): Record<string, string> {
  return Object.fromEntries(
    configs.filter(({ configSource }) => configSource === TOPIC_CONFIG_SOURCE)
      .map(({ name, value }) => [name, value ?? ""]),
  );
}

async function describeOverrides(
  cluster: ClusterClient,
  name: string,
): Promise<Record<string, string>> {
  const response = await cluster.request(DescribeConfigs, {
    resources: [{ resourceType: TOPIC_RESOURCE, resourceName: name, configurationKeys: null }],
  });
  const [{ errorCode, errorMessage, configs }] = response.results;
  requireNoError(errorCode, errorMessage);
  return configOverridesOf(configs);
}

function printTopic(topic: TopicMetadata, configs: Record<string, string>, asJson: boolean): void {
  const partitions = topic.partitions.map((p) => ({
    partition: p.partitionIndex,
    leader: p.leaderId,
    leaderEpoch: p.leaderEpoch,
    replicas: p.replicaNodes,
    inSync: p.isrNodes,
  })).sort((a, b) => a.partition - b.partition);
  const { name, topicId: id } = topic;
  if (asJson) return printLine(JSON.stringify({ name, id, configs, partitions }));
  printLine(`${name}  id ${id}  partitions ${partitions.length}`);
  for (const [key, value] of Object.entries(configs)) printLine(`  ${key}=${value}`);
  for (const { partition, leader, leaderEpoch, replicas, inSync } of partitions) {
    printLine(
      `  partition ${partition}  leader ${leader} (epoch ${leaderEpoch})  replicas ` +
        `${replicas.join(",")}  ISR ${inSync.join(",")}`,
    );
  }
}

/**
 * Calls `run` for each topic. Reports a Kafka error and continues with the next topic. Returns the
 * exit code.
 */
async function forEach<T extends { readonly name: string | null }>(
  topics: readonly T[],
  run: (topic: T) => void | Promise<void>,
): Promise<number> {
  let exitCode: number = ExitCode.OK;
  for (const topic of topics) {
    try {
      await run(topic);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      printError(`${PROGRAM}: ${error.errorName}: topic ${topic.name}: ${error.message}`);
      exitCode = ExitCode.FAILED;
    }
  }
  return exitCode;
}

export const topicDescribe: Command = {
  name: "topic describe",
  summary: "Show the partitions, leaders, ISR and configs of topics",
  usage: "topic describe NAME... [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run: (args) =>
    withCluster(args, async (cluster) => {
      if (args.positional.length === 0) throw new ArgumentError("missing argument: topic name");
      const { topics } = await cluster.metadata(args.positional);
      return await forEach(topics, async (topic) => {
        requireNoError(topic.errorCode);
        printTopic(topic, await describeOverrides(cluster, topic.name!), args.has("json"));
      });
    }),
};

export const topicDelete: Command = {
  name: "topic delete",
  summary: "Delete topics and all their records",
  usage: "topic delete NAME... [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    "if-exists": { summary: "Succeed if a topic does not exist" },
  },
  run: (args) =>
    withCluster(args, async (cluster) => {
      if (args.positional.length === 0) throw new ArgumentError("missing argument: topic name");
      const response = await cluster.request(DeleteTopics, {
        topics: args.positional.map((name) => ({ name })),
        topicNames: [],
        timeoutMs: TIMEOUT_MS,
      });
      return await forEach(response.responses, ({ name, errorCode, errorMessage }) => {
        const missing = errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
        if (missing && args.has("if-exists")) return;
        requireNoError(errorCode, errorMessage);
        printLine(`Deleted topic ${name}.`);
      });
    }),
};

/** Applies `--config` and `--delete-config` to a topic or a group. */
export async function alterConfigs(
  cluster: ClusterClient,
  resourceType: number,
  name: string,
  args: Arguments,
): Promise<void> {
  const set = configsFrom(args).map(([name, value]) => ({ name, value, configOperation: SET }));
  const deleted = args.texts("delete-config")
    .map((name) => ({ name, value: null, configOperation: DELETE }));
  const configs = [...set, ...deleted];
  if (configs.length === 0) return;
  const response = await cluster.request(IncrementalAlterConfigs, {
    resources: [{ resourceType, resourceName: name, configs }],
  });
  requireNoError(response.responses[0].errorCode, response.responses[0].errorMessage);
}

export const topicAlter: Command = {
  name: "topic alter",
  summary: "Add partitions to a topic or change its configs",
  usage: "topic alter NAME [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    partitions: { value: "N", letter: "p", summary: "New total number of partitions" },
    config: CONFIG_OPTION,
    "delete-config": {
      value: "KEY",
      repeated: true,
      summary: "Topic config to reset to its default",
    },
  },
  run: (args) =>
    withCluster(args, async (cluster) => {
      const name = onlyArgument(args, "topic name");
      const count = args.integer("partitions", 1);
      const hasNoChanges = count === undefined && args.texts("config").length === 0 &&
        args.texts("delete-config").length === 0;
      if (hasNoChanges) {
        throw new ArgumentError(
          "nothing to alter; specify --partitions, --config or --delete-config",
        );
      }
      await alterConfigs(cluster, TOPIC_RESOURCE, name, args);
      if (count !== undefined) {
        const response = await cluster.request(CreatePartitions, {
          topics: [{ name, count, assignments: null }],
          timeoutMs: TIMEOUT_MS,
        });
        requireNoError(response.results[0].errorCode, response.results[0].errorMessage);
      }
      printLine(`Altered topic ${name}.`);
      return ExitCode.OK;
    }),
};
