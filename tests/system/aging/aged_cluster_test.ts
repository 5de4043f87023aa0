/** Three nodes keep working while the operation IDs (ADR 66) and other counters of their processes wrap. */
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { Producer } from "../../../sdk/client/mod.ts";
import { ReservedPorts } from "../../../server/local_cluster/free_ports.ts";
import { HTTP_PORT_STEP } from "../../../server/local_cluster/node_configs.ts";
import type { NodeHealthInput } from "../../../server/monitoring/health_input.ts";
import { TopicService } from "../../../services/console/grpc/generated/takhin/console/v1/console_pb.ts";
import { agedEnvironment } from "../../support/aging/aged_environment.ts";
import { committedValues } from "../../support/client/topic_contents.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { fileSink, waitForLines } from "../../support/connect/connect_node.ts";
import { installTransform } from "../../support/connect/transform_plugin.ts";
import { launchThreeNodes } from "../../support/processes/node_cluster.ts";
import type { NodeProcess } from "../../support/processes/node_process.ts";
import { isPackagedProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const WRAPS = 10;
const TOPIC = "orders";

const wrapped = (thread: string) => `${thread} wrapped ${WRAPS} times`;
const crossed = (counter: string) => `process start crossed the ${counter} limit`;

/** The preloads cannot reach the classes of a packaged build, only its runtime. */
const inSource = (...counters: string[]) => isPackagedProgram ? [] : counters;

const ON_EACH_NODE = [
  ...["process start", "process --service-process"].map(wrapped),
  ...["uptime", "timer ID", ...inSource("correlation ID")].map(crossed),
];

const ON_ONE_NODE = [
  ...["process --connect-worker", "worker same"].map(wrapped),
  ...inSource("fetch epoch", "share epoch", "producer ID", "producer epoch").map(crossed),
];

/** A path that each HTTP listener serves. */
const PATHS = {
  http: "/api/v1/topics",
  metrics: "/metrics",
  health: "/health/ready",
  registry: "/subjects",
  proxy: "/topics",
  connect: "/connectors",
};

type Listener = keyof typeof PATHS | "grpc";

const LISTENERS = [...Object.keys(PATHS), "grpc"] as Listener[];

class AgedCluster implements AsyncDisposable {
  readonly nodes = new Map<number, NodeProcess>();
  private readonly ports = ReservedPorts.find(
    Array.from({ length: 3 * HTTP_PORT_STEP }, (_, i) => i),
    systemRandom,
  );

  start(directory: TemporaryDirectory): Promise<void> {
    const addresses = LISTENERS.map((name) => [`takhin.${name}.address`, this.url(1, name).host]);
    const configs = {
      ...Object.fromEntries(addresses),
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": directory.join("data"),
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "1",
      "share.coordinator.state.topic.num.partitions": "1",
      "group.initial.rebalance.delay.ms": "0",
      "takhin.connect.file.dirs": directory.path,
      "takhin.connect.plugin.dirs": directory.join("plugins"),
    };
    return launchThreeNodes(configs, this.nodes, { environment: agedEnvironment(WRAPS) });
  }

  url(id: number, listener: Listener, path = "/"): URL {
    const port = this.ports.first + (id - 1) * HTTP_PORT_STEP + LISTENERS.indexOf(listener);
    return new URL(path, `http://127.0.0.1:${port}`);
  }

  async health(id: number): Promise<NodeHealthInput> {
    return await (await fetch(this.url(id, "health", "/health"))).json();
  }

  assertNoCrash(): void {
    const lines = [...this.nodes.values()].flatMap(errorLines);
    assertEquals(lines.filter((line) => line.includes("Missing promise")), []);
  }

  missingReports(): string[] {
    const outputs = [...this.nodes.values()].map(errorLines);
    return [
      ...ON_EACH_NODE.filter((report) => !outputs.every((lines) => lines.includes(report))),
      ...ON_ONE_NODE.filter((report) => !outputs.some((lines) => lines.includes(report))),
    ];
  }

  async callListeners(id: number): Promise<void> {
    await this.nodes.get(id)!.withClient((client) => client.metadata(null));
    for (const [listener, path] of Object.entries(PATHS)) {
      await until(async () => {
        this.assertNoCrash();
        const response = await fetch(this.url(id, listener as Listener, path));
        await response.bytes();
        return response.ok;
      }, `${path} on node ${id}`);
    }
    const baseUrl = this.url(id, "grpc").origin;
    using stack = new DisposableStack();
    const sessionManager = stack.adopt(new Http2SessionManager(baseUrl), (it) => it.abort());
    await createClient(TopicService, createGrpcTransport({ baseUrl, sessionManager })).listTopics(
      {},
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _ports = this.ports;
    await Promise.all(this.nodes.values().map((node) => node.kill()));
  }
}

/** A node restarts a crashed child process or worker, so only its log shows the crash. */
function errorLines(node: NodeProcess): string[] {
  const logged = node.log.map((entry) => String(entry.line ?? JSON.stringify(entry)));
  return [...node.stderrSoFar.split("\n"), ...logged];
}

/** Each transaction bumps the epoch, so the second one ends with a new producer ID. */
async function exhaustProducerEpoch(node: NodeProcess): Promise<void> {
  await using producer = new Producer({ bootstrapServers: node.address, transactionalId: "aged" });
  const values = ["before", "last epoch", "after"];
  for (const value of values) await producer.transaction((t) => t.send("payments", { value }));
  assertEquals(await node.withClient((client) => committedValues(client, "payments")), values);
}

/** Returns a function that polls. It uses the REST proxy, whose share consumer runs in an aged process. */
async function joinShareGroup(cluster: AgedCluster): Promise<() => Promise<void>> {
  const call = async (path: string, init?: RequestInit): Promise<void> => {
    const response = await fetch(cluster.url(1, "proxy", `/share-consumers/aged${path}`), init);
    assertEquals(response.status, 200, await response.text());
  };
  await call("", {
    method: "POST",
    headers: { "content-type": "application/vnd.kafka.v2+json" },
    body: JSON.stringify({ name: "worker", format: "binary", topics: [TOPIC] }),
  });
  const poll = () => call("/instances/worker/records?timeout=50");
  await poll();
  return poll;
}

Deno.test({
  name: "aged cluster: after ten wraps, it fails over, serves every listener, reloads and stops",
  // Windows has no SIGHUP.
  ignore: Deno.build.os === "windows",
}, async () => {
  await using directory = await TemporaryDirectory.create();
  const transform = await installTransform(directory.join("plugins"), "same", "(r) => r");
  await using cluster = new AgedCluster();
  await cluster.start(directory);
  const { nodes } = cluster;
  const producer = new Kafka({
    brokers: [...nodes.values()].map(({ address }) => address),
    logLevel: logLevel.NOTHING,
    retry: { retries: 100, initialRetryTime: 100, maxRetryTime: 500 },
  }).producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => producer.disconnect());
  await producer.connect();
  const acknowledged = new Set<string>();
  const produce = async () => {
    const value = String(acknowledged.size);
    await producer.send({ topic: TOPIC, acks: -1, messages: [{ value }] });
    acknowledged.add(value);
  };
  await produce();
  await Promise.all(nodes.keys().map((id) => cluster.callListeners(id)));
  const receiveShared = await joinShareGroup(cluster);
  const output = directory.join("output");
  const connect = new ConnectApi(cluster.url(1, "connect").origin);
  await connect.put("sink", { ...fileSink(output, TOPIC), ...transform });
  await Promise.all([connect.waitForTask("sink", "RUNNING"), exhaustProducerEpoch(nodes.get(1)!)]);

  await until(async () => {
    cluster.assertNoCrash();
    await produce();
    await receiveShared();
    return cluster.missingReports().length === 0;
  }).catch((cause) => {
    throw new Error(`not yet reported: ${cluster.missingReports().join(", ")}`, { cause });
  });

  const killed = (await cluster.health(1)).controller.id;
  await nodes.get(killed)!.kill();
  const survivors = new Map([...nodes].filter(([id]) => id !== killed));
  for (const [id, node] of survivors) {
    await until(async () => survivors.has((await cluster.health(id)).controller.id));
    await produce();
    await cluster.callListeners(id);
    Deno.kill(node.pid, "SIGHUP");
    await node.logged("finished reloading credentials");
  }
  await waitForLines(output, (lines) => acknowledged.isSubsetOf(new Set(lines)));
  assertEquals(await Promise.all(survivors.values().map((node) => node.stop())), [0, 0]);
  cluster.assertNoCrash();
});
