/** The tools that health checks call to find out whether a broker is ready. */
import { supportedApis } from "../../../client/versions/supported_apis.ts";
import { type ClusterClient, isRetriableError, type Node } from "../../../client/cluster.ts";
import { ArgumentError, type Arguments, readArguments } from "../../../lib/text/args.ts";
import { type Command, ExitCode, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { connectArguments } from "./arguments.ts";
import { waitForBrokers } from "./wait.ts";

export const brokerApiVersions: Command = {
  name: "kafka-broker-api-versions",
  summary: "List the API versions of each broker",
  usage: "--kafka-tool kafka-broker-api-versions --bootstrap-server HOST:PORT",
  options: CONNECT_OPTIONS,
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const { brokers } = await waitForBrokers(cluster);
      for (const { nodeId, host, port, rack } of brokers) {
        const versions = await describeVersions(cluster, { id: nodeId, host, port });
        printLine(`${host}:${port} (id: ${nodeId} rack: ${rack}) -> ${versions}`);
      }
      return ExitCode.OK;
    });
  },
};

/**
 * As in Kafka, an unreachable broker is reported, but is no failure. Inside a container, the address
 * that a broker advertises to the host is often unreachable.
 */
async function describeVersions(cluster: ClusterClient, node: Node): Promise<string> {
  try {
    const apis = await supportedApis(cluster, node);
    const lines = apis.map(({ name, apiKey, minVersion, maxVersion }) =>
      `\t${name}(${apiKey}): ${minVersion} to ${maxVersion}`
    );
    return `(\n${lines.join(",\n")}\n)`;
  } catch (error) {
    if (!isRetriableError(error)) throw error;
    return `ERROR: ${error.message}`;
  }
}

export const clusterId: Command = {
  name: "kafka-cluster cluster-id",
  summary: "Print the cluster ID",
  usage: "--kafka-tool kafka-cluster cluster-id --bootstrap-server HOST:PORT",
  options: { ...CONNECT_OPTIONS, config: { ...CONNECT_OPTIONS["command-config"], letter: "c" } },
  run(args) {
    noArguments(args);
    return withCluster(withConfigAlias(args), async (cluster) => {
      printLine(`Cluster ID: ${(await waitForBrokers(cluster)).clusterId}`);
      return ExitCode.OK;
    });
  },
};

export const kafkaReady: Command = {
  name: "cub kafka-ready",
  summary: "Wait until a number of brokers are available",
  usage: "--kafka-tool cub kafka-ready -b HOST:PORT [-c FILE] BROKERS SECONDS",
  options: clusterId.options,
  run(args) {
    const [count, seconds] = args.positional.map(Number);
    if (args.positional.length !== 2 || !args.positional.every((each) => /^\d+$/.test(each))) {
      throw new ArgumentError("expected the number of brokers and the timeout in seconds");
    }
    return withCluster(withConfigAlias(args), async (cluster) => {
      await waitForBrokers(cluster, count, seconds);
      return ExitCode.OK;
    });
  },
};

/** These tools call the client properties file `--config`. */
function withConfigAlias(args: Arguments): Arguments {
  return readArguments(connectArguments(args, { "command-config": "config" }), CONNECT_OPTIONS);
}
