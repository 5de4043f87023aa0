/**
 * A node of the cluster under test: Takhin, or Apache Kafka if `CLUSTER_AGAINST=kafka` is set. A
 * failure against Kafka indicates a bug in the test. Kafka requires `deno task compat --install`.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Configs } from "../../server/local_cluster/node_configs.ts";
import { formatStorage, javaCommand, KAFKA_MAIN, KAFKA_READY } from "../support/processes/kafka.ts";
import { type LogLine, NodeProcess } from "../support/processes/node_process.ts";
import { writeProperties } from "../support/processes/node_site.ts";
import { RunningProgram } from "../support/processes/running_program.ts";

export interface ClusterNode {
  readonly pid: number;
  /** The lines logged so far. Apache Kafka has none. */
  readonly log?: readonly LogLine[];
  /** Kills the node with SIGKILL. */
  kill(): Promise<void>;
  /** Shuts the node down gracefully. Throws if that fails. */
  stop(): Promise<void>;
}

const HEAP_MIB = 384;

/** Starts a node and resolves once it serves clients. `wrapper` is an optional wrapper command. */
export function startNode(configs: Configs, wrapper?: readonly string[]): Promise<ClusterNode> {
  const start = Deno.env.get("CLUSTER_AGAINST") === "kafka" ? startKafka : startTakhin;
  return start(configs, wrapper);
}

/** The environment variable that names a directory for the nodes' debug logs. */
const LOGS_VARIABLE = "CLUSTER_LOGS";

function logSettings(nodeId: string): Configs {
  const directory = Deno.env.get(LOGS_VARIABLE);
  if (directory === undefined) return {};
  return { "takhin.log.file": `${directory}/node-${nodeId}.log`, "takhin.log.level": "debug" };
}

async function startTakhin(configs: Configs, wrapper?: readonly string[]): Promise<ClusterNode> {
  const settings = { ...configs, ...logSettings(configs["node.id"]) };
  const node = NodeProcess.launch({
    dataDirectory: configs["log.dirs"],
    settings,
    wrapper,
  });
  try {
    await node.logged("takhin is ready");
  } catch (error) {
    await node.kill();
    throw error;
  }
  return {
    get pid() {
      return node.pid;
    },
    log: node.log,
    kill: () => node.kill(),
    async stop() {
      assertEquals(await node.stop(), 0, await node.stderr);
    },
  };
}

async function startKafka(
  configs: Configs,
  wrapper: readonly string[] = [],
): Promise<ClusterNode> {
  const { "cluster.id": clusterId, ...properties } = configs;
  const file = writeProperties(`${configs["log.dirs"]}.properties`, properties);
  await formatStorage(file, clusterId, ["--ignore-formatted"]);
  const name = `Apache Kafka, node ${configs["node.id"]}`;
  const command = [...wrapper, ...javaCommand(HEAP_MIB, "info"), KAFKA_MAIN, file];
  return await new RunningProgram(name, command, { logPath: `${file}.log` }).ready(KAFKA_READY);
}
