/** Java share consumers on three nodes, each of which is killed with its leaders and coordinators. */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { type Report, requireTrue } from "../report.ts";
import { CLIENT_CONFIGS } from "./clients.ts";

const NODES = 3;
const PARTITIONS = 6;
const NAME = "jobs";
const HEAP_MIB = 512;
/** The number of records that must be committed in every partition between two kills. */
const PROGRESS_RECORDS = 50;
/** Longer than a lock, which a record may have to wait for. */
const PROGRESS_TIMEOUT_MS = 120_000;

interface WorkerEvent {
  readonly kind: string;
  readonly time: number;
  readonly partition: number;
  readonly value: number;
}

/** Reads the events of one kind from the output of `ShareWorkers`. */
async function readEvents(log: string, kind: string): Promise<WorkerEvent[]> {
  const lines = (await Deno.readTextFile(log)).matchAll(/^(\w+) (\d+) (\d+) (\d+)\n/gm);
  return Array.from(lines, ([, kind, ...numbers]) => {
    const [time, partition, value] = numbers.map(Number);
    return { kind, time, partition, value };
  }).filter((event) => event.kind === kind);
}

async function waitForProgress(log: string): Promise<void> {
  const before = (await readEvents(log, "committed")).length;
  await eventually("records are committed in every partition", async (observe) => {
    const counts = new Array<number>(PARTITIONS).fill(0);
    for (const { partition } of (await readEvents(log, "committed")).slice(before)) {
      counts[partition]++;
    }
    observe(counts.join(", "));
    return Math.min(...counts) >= PROGRESS_RECORDS ? true : undefined;
  }, PROGRESS_TIMEOUT_MS);
}

function waitForAll(log: string, produced: number): Promise<string> {
  return eventually(`all ${produced} records are accepted`, async (observe) => {
    const accepted = new Set((await readEvents(log, "accepted")).map(({ value }) => value));
    const missing = Array.from({ length: produced }, (_, i) => i).filter((i) => !accepted.has(i));
    observe(`${missing.length} are missing, such as ${missing.slice(0, 10)}`);
    return missing.length === 0 ? `${produced} records` : undefined;
  }, PROGRESS_TIMEOUT_MS);
}

async function requireNoRedelivery(log: string): Promise<string> {
  const commits = (await readEvents(log, "committed")).toReversed();
  const firstCommit = new Map(commits.map(({ value, time }) => [value, time]));
  const deliveries = await readEvents(log, "delivered");
  const late = deliveries.filter(({ value, time }) => time > (firstCommit.get(value) ?? Infinity));
  requireTrue(late.length === 0, `${late.length} were, such as ${JSON.stringify(late[0])}`);
  return `${deliveries.length} deliveries, ${firstCommit.size} committed records`;
}

export async function shareFailover(
  directory: string,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  await using cluster = await BrokerUnderTest.start(directory, CLIENT_CONFIGS, NODES);
  const { bootstrap } = cluster;
  const tool = (name: Parameters<KafkaTools["run"]>[0], args: string) =>
    tools.mustRun(name, ["--bootstrap-server", bootstrap, ...args.split(" ")]);
  await tool(
    "kafka-configs",
    `--alter --group ${NAME} --add-config share.auto.offset.reset=earliest,share.delivery.count.limit=10`,
  );
  await tool("kafka-topics", `--create --topic ${NAME} --partitions ${PARTITIONS}`);
  const [log, stopFile] = ["workers.log", "stop"].map((name) => joinPath(directory, name));
  const args = [bootstrap, NAME, NAME, String(PARTITIONS), stopFile];
  const command = [...javaCommand(HEAP_MIB, "error"), "ShareWorkers", ...args];
  await using workers = await new RunningProgram("ShareWorkers", command, { logPath: log }).ready(
    /^started$/,
  );
  await report.checkInOrder({
    "failover: delivery continues after kill -9 of each node": async () => {
      for (let kill = 0; kill < NODES; kill++) {
        await waitForProgress(log);
        await cluster.killAndStart();
      }
      await waitForProgress(log);
    },
    "failover: no record is lost": async () => {
      const produced = workers.waitForLine(/^produced \d+$/);
      await Deno.writeTextFile(stopFile, "");
      return waitForAll(log, Number((await produced).split(" ")[1]));
    },
    "failover: the lag reaches zero": () =>
      eventually("every partition has a lag of 0", async (observe) => {
        const output = await tool("kafka-share-groups", `--describe --group ${NAME}`);
        observe(output);
        return output.match(/^jobs .* 0 *$/gm)?.length === PARTITIONS ? "" : undefined;
      }, PROGRESS_TIMEOUT_MS),
    "failover: no record is delivered after a successful commit": () => requireNoRedelivery(log),
  });
  await workers.kill();
  await cluster.stop();
}
