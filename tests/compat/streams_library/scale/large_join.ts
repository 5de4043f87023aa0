/** A foreign-key join of a million orders to 10,000 customers, of which one has 100,000 orders. */
import { fileURLToPath } from "node:url";
import { createTopicIfMissing } from "../../../../client/admin/create_topic.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { LATEST, listOffsets } from "../../../../client/consumer/reader.ts";
import { Producer } from "../../../../client/producer/producer.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import { clientFactory } from "../../../../sdk/runtime/clients.ts";
import { readCommitted } from "../../../support/committed_records.ts";
import { createSite } from "../../../support/processes/node_site.ts";
import { startTakhin } from "../../../support/processes/running_node.ts";
import { RunningProgram } from "../../../support/processes/running_program.ts";
import { bytesOf } from "../../../support/streams/application_fixture.ts";
import { type Report, requireTrue } from "../../report.ts";
import { findLag } from "../deployed/run_case.ts";
import type { Sample } from "./instance.ts";

const ORDERS = 1_000_000;
const CUSTOMERS = 10_000;
const HOT_ORDERS = 100_000;
const MIB = 1024 * 1024;

/** The bound that docs/streams/time.md gives. */
const PROCESS_BYTES = 400 * MIB;
const ENTRY_BYTES = 100;
const PAYLOAD_FACTOR = 2;

const APPLICATION = "large-join";
const RESPONSES = `${APPLICATION}-joined-response-repartition`;
const TOPICS = ["orders", "customers", `${APPLICATION}-joined-subscription-repartition`, RESPONSES];
const PARTITIONS = { orders: 4, customers: 3, results: 1 };
const POLLING = { intervalMs: 500, timeoutMs: 1_800_000 };

const orderKey = (index: number) => `order-${String(index).padStart(7, "0")}`;
const customerKey = (index: number) => `customer-${String(index).padStart(4, "0")}`;
/** Customer 0 has every tenth order. */
const customerOf = (index: number) =>
  index % (ORDERS / HOT_ORDERS) === 0 ? 0 : 1 + index % (CUSTOMERS - 1);
const orderValue = (index: number) => `${customerKey(customerOf(index))}:${"o".repeat(36)}`;
const customerValue = (version: number) => `${version}`.padEnd(50, "c");
const resultValue = (index: number, version: number) =>
  `${orderValue(index)}+${customerValue(version)}`;

function memoryBoundBytes(): number {
  const entry = (...parts: string[]) => PAYLOAD_FACTOR * parts.join("").length + ENTRY_BYTES;
  const perOrder = entry(orderKey(0), orderValue(0)) + entry(orderKey(0), customerKey(0)) +
    entry(orderKey(0), resultValue(0, 0));
  return PROCESS_BYTES + ORDERS * perOrder + CUSTOMERS * entry(customerKey(0), customerValue(0));
}

class Instance implements AsyncDisposable {
  private latest: Sample | undefined;
  residentBytesMax = 0;
  heapBytesMax = 0;
  private readonly program: RunningProgram;

  constructor(private readonly cluster: ClusterClient, bootstrap: string) {
    const source = fileURLToPath(new URL("instance.ts", import.meta.url));
    const command = [Deno.execPath(), "run", "--allow-all", "--no-check", source, bootstrap];
    this.program = new RunningProgram("the instance", command, {
      onLines: (lines) => lines.forEach((line) => this.record(JSON.parse(line))),
    });
  }

  private record(sample: Sample): void {
    this.latest = sample;
    this.residentBytesMax = Math.max(this.residentBytesMax, sample.residentBytes);
    this.heapBytesMax = Math.max(this.heapBytesMax, sample.heapBytes);
  }

  /** Waits until all input is processed, and returns the first sample after that. */
  async drain(): Promise<Sample> {
    const isRunning = () => {
      if (this.program.hasExited) throw this.program.error("has exited");
      return this.latest !== undefined;
    };
    const isDrained = async () =>
      isRunning() && await findLag(this.cluster, APPLICATION, TOPICS) === null;
    await waitUntil(isDrained, "the end of all topics", POLLING);
    const before = this.latest;
    await waitUntil(() => isRunning() && this.latest !== before, "the next sample");
    return this.latest!;
  }

  /** Sends SIGKILL. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.program[Symbol.asyncDispose]();
  }
}

async function write(
  cluster: ClusterClient,
  topic: string,
  count: number,
  rowOf: (index: number) => { key: string; value: string },
): Promise<void> {
  await using producer = new Producer(cluster, { topic });
  await producer.start();
  for (let index = 0; index < count; index++) {
    const { key, value } = rowOf(index);
    await producer.send({ key: bytesOf(key), value: bytesOf(value), timestamp: Date.now() });
  }
}

function writeCustomers(cluster: ClusterClient, count: number, version: number): Promise<void> {
  const value = customerValue(version);
  return write(cluster, "customers", count, (index) => ({ key: customerKey(index), value }));
}

async function responseCount(cluster: ClusterClient): Promise<number> {
  const partitions = [...Array(PARTITIONS.orders).keys()];
  const ends = await listOffsets(cluster, RESPONSES, partitions, LATEST, "committed");
  return [...ends.values()].reduce((sum, end) => sum + end, 0);
}

/** Each order must have one result for each version of its customer, in order. */
async function checkResults(cluster: ClusterClient, hotVersions: number): Promise<string> {
  const textOf = (base64: string | null) => atob(base64 ?? "");
  const { records } = await readCommitted(cluster, "results", 0, 0);
  const versions = new Uint8Array(ORDERS);
  for (const { key, value } of records) {
    const index = Number(textOf(key).slice("order-".length));
    const version = versions[index]++;
    const isExpected = textOf(value) === resultValue(index, version);
    requireTrue(isExpected, `result ${version} of ${textOf(key)} is ${textOf(value)}`);
  }
  const wrong = versions.findIndex((count, i) => count !== (customerOf(i) === 0 ? hotVersions : 1));
  requireTrue(wrong < 0, `${orderKey(wrong)} has ${versions[wrong]} results`);
  return `${records.length} results`;
}

export async function checkLargeJoin(report: Report, directory: string): Promise<void> {
  await using node = await startTakhin(await createSite(directory));
  using cluster = clientFactory({ bootstrapServers: node.bootstrap }, "large-join-check")();
  for (const [topic, partitions] of Object.entries(PARTITIONS)) {
    await createTopicIfMissing(cluster, topic, { partitions });
  }
  await writeCustomers(cluster, CUSTOMERS, 0);
  await write(cluster, "orders", ORDERS, (i) => ({ key: orderKey(i), value: orderValue(i) }));
  await using first = new Instance(cluster, node.bootstrap);
  const mib = (bytes: number) => `${Math.round(bytes / MIB)} MiB`;
  await report.checkInOrder({
    "a foreign-key join of a million rows stays within its memory bound": async () => {
      await first.drain();
      const used = `${mib(first.residentBytesMax)} of ${mib(memoryBoundBytes())}`;
      requireTrue(first.residentBytesMax <= memoryBoundBytes(), `it used ${used}`);
      return `${used}, with a heap of ${mib(first.heapBytesMax)}`;
    },
    "an update with 100,000 references causes no rebalance and no abort": async () => {
      const before = await first.drain();
      await writeCustomers(cluster, 1, 1);
      const { joins, aborts, warnings, blockedMsMax } = await first.drain();
      requireTrue(joins === before.joins, `it rejoined its group: ${warnings}`);
      requireTrue(aborts === before.aborts, `it aborted a transaction: ${warnings}`);
      requireTrue(first.residentBytesMax <= memoryBoundBytes(), "it exceeded its memory bound");
      return `the event loop was never blocked for more than ${Math.round(blockedMsMax)} ms`;
    },
    "after SIGKILL during such an update, each result is written exactly once": async () => {
      const before = await responseCount(cluster);
      await writeCustomers(cluster, 1, 2);
      await waitUntil(async () => await responseCount(cluster) > before, "the first responses");
      await first[Symbol.asyncDispose]();
      const sent = await responseCount(cluster) - before;
      requireTrue(sent < HOT_ORDERS, "the update was complete before the kill");
      await using second = new Instance(cluster, node.bootstrap);
      await second.drain();
      const results = await checkResults(cluster, 3);
      return `killed after ${sent} responses; ${results}; ${
        mib(second.residentBytesMax)
      } after the restore`;
    },
  });
}
