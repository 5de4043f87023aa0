/** `topic create|list|describe|delete|alter`. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { toConfigValue } from "../../config/units.ts";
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
import { CONNECT_OPTIONS, withCluster, withMonitoredCluster } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printError, printLine } from "../format/output.ts";
import { printJson, printResult } from "../format/result.ts";
import { partitionStatuses, printTopicStatus } from "./topic_status.ts";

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
  summary: "Topic config to set, such as retention.ms=3d",
} as const;

/** Converts durations and sizes with units. Throws `ConfigError` for an invalid one. */
function configsFrom(args: Arguments): [key: string, value: string][] {
  return args.texts("config").map((text) => {
    const [key, value] = keyValue(text, "config");
    return [key, toConfigValue(key, value)];
  });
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
    json: JSON_OPTION,
  },
  run: (args) =>
    withCluster(args, async (cluster) => {
      const name = onlyArgument(args, "topic name");
      const configs = configsFrom(args);
      const response = await cluster.request(CreateTopics, {
        topics: [{
          name,
          numPartitions: args.integer("partitions", 1) ?? BROKER_DEFAULT,
          replicationFactor: args.integer("replication-factor", 1) ?? BROKER_DEFAULT,
          configs: configs.map(([name, value]) => ({ name, value })),
        }],
        timeoutMs: TIMEOUT_MS,
      });
      const [{ errorCode, errorMessage, topicId, numPartitions, replicationFactor }] =
        response.topics;
      if (errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && args.has("if-not-exists")) {
        printResult(args, { name, created: false }, `Topic ${name} already exists.`);
        return ExitCode.OK;
      }
      requireNoError(errorCode, errorMessage);
      printResult(
        args,
        {
          name,
          created: true,
          id: topicId,
          partitions: numPartitions,
          replicationFactor,
          configs: Object.fromEntries(configs),
        },
        `Created topic ${name} with ${pluralize(numPartitions, "partition")}.`,
      );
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

export async function describeConfigs(cluster: ClusterClient, name: string) {
  const response = await cluster.request(DescribeConfigs, {
    resources: [{ resourceType: TOPIC_RESOURCE, resourceName: name, configurationKeys: null }],
  });
  return response.results[0];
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
  summary: "Show the partitions, offsets, sizes and configs of topics",
  usage: "topic describe NAME... [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes: [
    "END-OFFSET is the high watermark. SIZE is the size on the leader's disk, and requires DESCRIBE",
    'on the cluster. A value that cannot be read is "unknown", or null in JSON. If that applies to',
    "the configs, the exit code is 1.",
  ].join("\n"),
  run: (args) =>
    withMonitoredCluster(args, async (monitored) => {
      if (args.positional.length === 0) throw new ArgumentError("missing argument: topic name");
      const { brokers, topics } = await monitored.cluster.metadata(args.positional);
      const nodes = brokers.map(({ nodeId: id, host, port }) => ({ id, host, port }));
      return await forEach(topics, async (topic) => {
        requireNoError(topic.errorCode);
        const name = topic.name!;
        const { errorCode, errorMessage, configs } = await describeConfigs(monitored.cluster, name);
        const isTiered = configs.some((each) =>
          each.name === "remote.storage.enable" && each.value === "true"
        );
        const { partitions, warnings } = await partitionStatuses(monitored, nodes, topic, isTiered);
        const overrides = errorCode === ErrorCode.NONE ? configOverridesOf(configs) : null;
        const status = { name, id: topic.topicId, configs: overrides, partitions };
        if (args.has("json")) printJson(status);
        else printTopicStatus(status);
        for (const warning of warnings) printError(`${PROGRAM}: ${warning}`);
        requireNoError(errorCode, errorMessage);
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
    json: JSON_OPTION,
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
        if (missing && args.has("if-exists")) {
          if (args.has("json")) printJson({ name, deleted: false });
          return;
        }
        requireNoError(errorCode, errorMessage);
        printResult(args, { name, deleted: true }, `Deleted topic ${name}.`);
      });
    }),
};

export interface ConfigChanges {
  /** The values that were sent, without units. */
  readonly configs: Readonly<Record<string, string>>;
  readonly deletedConfigs: readonly string[];
}

/** Applies `--config` and `--delete-config` to a topic or a group. */
export async function alterConfigs(
  cluster: ClusterClient,
  resourceType: number,
  name: string,
  args: Arguments,
): Promise<ConfigChanges> {
  const values = configsFrom(args);
  const changes = {
    configs: Object.fromEntries(values),
    deletedConfigs: args.texts("delete-config"),
  };
  const set = values.map(([name, value]) => ({ name, value, configOperation: SET }));
  const deleted = changes.deletedConfigs
    .map((name) => ({ name, value: null, configOperation: DELETE }));
  const configs = [...set, ...deleted];
  if (configs.length === 0) return changes;
  const response = await cluster.request(IncrementalAlterConfigs, {
    resources: [{ resourceType, resourceName: name, configs }],
  });
  requireNoError(response.responses[0].errorCode, response.responses[0].errorMessage);
  return changes;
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
    json: JSON_OPTION,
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
      const changes = await alterConfigs(cluster, TOPIC_RESOURCE, name, args);
      if (count !== undefined) {
        const response = await cluster.request(CreatePartitions, {
          topics: [{ name, count, assignments: null }],
          timeoutMs: TIMEOUT_MS,
        });
        requireNoError(response.results[0].errorCode, response.results[0].errorMessage);
      }
      printResult(args, { name, partitions: count, ...changes }, `Altered topic ${name}.`);
      return ExitCode.OK;
    }),
};
