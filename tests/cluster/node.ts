/**
 * A node of the cluster under test: Takhin, or Apache Kafka if `CLUSTER_AGAINST=kafka` is set. A
 * failure against Kafka indicates a bug in the test. Kafka requires `deno task compat --install`.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { formatProperties } from "../../lib/text/properties.ts";
import type { Configs } from "../../server/local_cluster/node_configs.ts";
import { javaCommand } from "../compat/nodes.ts";
import { mustRun } from "../compat/processes.ts";
import { RunningProgram } from "../compat/running_program.ts";
import { type LogLine, NodeProcess } from "../support/node_process.ts";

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
  const node = await NodeProcess.launch({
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
  const file = `${configs["log.dirs"]}.properties`;
  await Deno.writeTextFile(file, formatProperties(Object.entries(properties)));
  const format = ["--ignore-formatted", `--cluster-id=${clusterId}`, `--config=${file}`];
  await mustRun([...javaCommand(128, "warn"), "kafka.tools.StorageTool", "format", ...format]);
  const program = await RunningProgram.start(
    `Apache Kafka, node ${configs["node.id"]}`,
    `${file}.log`,
    [...wrapper, ...javaCommand(HEAP_MIB, "info"), "kafka.Kafka", file],
    /Kafka Server started/,
  );
  return { pid: program.pid, kill: () => program.kill(), stop: () => program.stop() };
}
