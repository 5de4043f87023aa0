/** The two Connect runtimes under test: Takhin's own, and a Kafka Connect worker with Debezium. */
import { WORKER_FLAG } from "../../connect/worker/protocol.ts";
import { waitFor } from "../../lib/testing/wait.ts";
import { ConnectApi } from "../../tests/support/connect/connect_api.ts";
import { freePort } from "../../tests/support/processes/ports.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import type { Broker } from "../brokers/broker.ts";
import { requireDebezium } from "../brokers/install_kafka.ts";
import { cpuSeconds, hasArgument, ownCpuSeconds, processTree } from "../brokers/process_usage.ts";
import type { HttpNode } from "../http/http_node.ts";
import type { PartContext } from "../parts/part.ts";
import { withOutputFile } from "../programs.ts";
import { DEBEZIUM } from "../results.ts";

const START = { timeoutMs: 120_000, intervalMs: 100 };

export interface Runtime {
  readonly name: string;
  readonly api: ConnectApi;
  /** The CPU time of everything that runs connectors, except the broker. */
  cpuSeconds(): number;
  /** The processes that run tasks. */
  workerPids(): number[];
}

/** Its CPU time includes the REST API's process and the processes that validate configs. */
export function takhinRuntime({ url, broker: { name, pid } }: HttpNode): Runtime {
  return {
    name,
    api: new ConnectApi(`${url}/connect`),
    cpuSeconds: () => cpuSeconds(pid) - ownCpuSeconds(pid),
    workerPids: () => processTree(pid).filter((each) => hasArgument(each, WORKER_FLAG)),
  };
}

/** Starts a worker that uses the node as its broker. */
export async function startDebezium(
  context: PartContext,
  { broker }: HttpNode,
): Promise<Runtime & AsyncDisposable> {
  return await startWorker(context, broker, DEBEZIUM, await requireDebezium());
}

export async function startWorker(
  { kafka, directory }: PartContext,
  broker: Broker,
  name: string,
  pluginPath: string,
): Promise<Runtime & AsyncDisposable> {
  const url = `http://127.0.0.1:${freePort()}`;
  const internalTopics = ["config", "offset", "status"].flatMap((kind) => [
    [`${kind}.storage.topic`, `connect-${kind}`],
    [`${kind}.storage.replication.factor`, "1"],
  ]);
  const command = kafka.connectWorker(directory, {
    "bootstrap.servers": broker.address,
    "listeners": url,
    "group.id": "connect",
    "key.converter": "org.apache.kafka.connect.json.JsonConverter",
    "value.converter": "org.apache.kafka.connect.json.JsonConverter",
    "plugin.path": pluginPath,
    "plugin.discovery": "service_load",
    ...Object.fromEntries(internalTopics),
  });
  const process = new RunningProgram("Kafka Connect", withOutputFile(directory, command));
  const kill = () => process.signal("SIGKILL");
  // The runner exits on a signal without unwinding.
  addEventListener("unload", kill);
  process.exited.then(() => removeEventListener("unload", kill));
  const runtime = {
    name,
    api: new ConnectApi(url),
    cpuSeconds: () => cpuSeconds(process.pid),
    workerPids: () => [process.pid],
    [Symbol.asyncDispose]: () => process.kill(),
  };
  const isHealthy = () =>
    runtime.api.send("GET", "/health").then(({ status }) => status === 200 || null, () => null);
  await process.killOnFailure(waitFor(isHealthy, "Kafka Connect to start", START));
  return runtime;
}
