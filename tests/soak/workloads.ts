/** The soak's load. Each cycle uses new names, and deletes only the state that never expires. */
import { createAcls, deleteAcls } from "../../client/admin/acls.ts";
import { commitOffsets } from "../../client/admin/group_offsets.ts";
import { setPassword } from "../../client/admin/scram_passwords.ts";
import { TransactionalProducer } from "../../client/producer/transactional_producer.ts";
import { ShareConsumer } from "../../client/share/share_consumer.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { Admin, Consumer, type ConsumerOptions, Producer } from "../../sdk/client/mod.ts";
import { clientFactory } from "../../sdk/runtime/clients.ts";
import { createAcl } from "../../security/testing/acls.ts";
import { appendLines, fileSink, fileSource } from "../support/connect/connect_node.ts";
import { PASSWORD, type SoakCluster } from "./cluster.ts";

const EVENTS = "app-events";
const LINES = "app-lines";
const RECORDS = [0, 1, 2].map((partition) => ({ partition, value: "x".repeat(200) }));
const POLL = { intervalMs: 250, timeoutMs: 60_000 };

export interface Workload {
  /** The minimum time between the starts of two cycles. */
  readonly periodMs: number;
  run(cluster: SoakCluster, cycle: number): Promise<void>;
}

/** Creates the user, ACLs and topics, and starts every process that must last for the whole run. */
export async function prepare(cluster: SoakCluster): Promise<void> {
  const client = cluster.longLivedClient("admin");
  await waitUntil(async () => (await client.metadata([])).brokers.length === 3, "3 brokers", POLL);
  const acls = (["TOPIC", "GROUP", "TRANSACTIONAL_ID"] as const).map((type) =>
    createAcl("", { type, name: "app-", pattern: "PREFIXED", user: "app", operation: "ALL" })
  );
  await client.withRetries(() => createAcls(client, acls));
  await client.withRetries(() => setPassword(client, "app", PASSWORD));
  await using admin = new Admin(cluster.connection(0, "admin"));
  for (const topic of [EVENTS, LINES]) await admin.createTopic(topic, { partitions: 3 });
  const input = cluster.path("files/input");
  const output = cluster.path("files/output");
  for (const file of [input, output]) await appendLines(file);
  using http = cluster.http(0);
  await http("PUT", "/connect/connectors/source/config", fileSource(input, LINES));
  await http("PUT", "/connect/connectors/sink/config", fileSink(output, LINES));
  await pipeline(cluster, -1);
  for (const i of cluster.nodes.keys()) await consolePages(cluster, i);
}

async function connections(cluster: SoakCluster, cycle: number): Promise<void> {
  const isRejected = cycle % 4 === 0;
  const user = isRejected ? `unknown-${cycle}` : "app";
  using client = clientFactory(cluster.connection(cycle, user), "soak")();
  const request = () => client.metadata([EVENTS, `app-missing-${cycle}`, `denied-${cycle}`]);
  await (isRejected ? assertRejects(request, Error, "uthentication") : request());
}

async function producers(cluster: SoakCluster, cycle: number): Promise<void> {
  const compression = (["none", "gzip", "snappy", "lz4", "zstd"] as const)[cycle % 5];
  await using producer = new Producer({ ...cluster.connection(cycle), compression });
  await producer.send(EVENTS, RECORDS);
}

/** Flink's exactly-once sink takes a new transactional ID for each checkpoint. */
async function transactions(cluster: SoakCluster, cycle: number): Promise<void> {
  const transactionalId = `app-flink-0-${cycle}`;
  const client = cluster.longLivedClient("app");
  const producer = await TransactionalProducer.create(client, { transactionalId });
  const record = { value: new Uint8Array(100), timestamp: Date.now() };
  await producer.send([{ topic: EVENTS, partition: cycle % 3, ...record }]);
  await (cycle % 4 === 0 ? producer.abort() : producer.commit());
}

async function commitOneRecord(options: ConsumerOptions): Promise<void> {
  // Retention can delete the earliest segment before the first fetch.
  await using consumer = new Consumer({ ...options, onPositionLost: () => {} });
  for await (const record of consumer) return await consumer.commit(record);
}

function groups(protocol: "classic" | "consumer"): Workload["run"] {
  return async (cluster, cycle) => {
    const group = `app-${protocol}-${cycle}`;
    await commitOneRecord({ ...cluster.connection(cycle), topics: [EVENTS], group, protocol });
    using http = cluster.http(cycle);
    await http("GET", `/api/v1/groups/${group}`);
  };
}

async function shareGroups(cluster: SoakCluster, cycle: number): Promise<void> {
  const group = `app-share-${cycle}`;
  await using admin = new Admin(cluster.connection(cycle));
  await admin.alterConfigs({ group }, { "share.auto.offset.reset": "earliest" });
  const openCluster = clientFactory(cluster.connection(cycle), "soak");
  await using consumer = new ShareConsumer({ openCluster, groupId: group, topics: [EVENTS] });
  const [record] = await consumer.receive({ recordsMax: 5, waitMs: POLL.timeoutMs });
  await consumer.acknowledge(record, "accept");
  await consumer.close();
  await admin.deleteGroup(group);
  await admin.alterConfigs({ group }, { "share.auto.offset.reset": null });
}

async function topics(cluster: SoakCluster, cycle: number): Promise<void> {
  const name = `app-topic-${cycle}`;
  await using admin = new Admin(cluster.connection(cycle));
  const configs = { "cleanup.policy": cycle % 2 === 0 ? "delete" : "compact" };
  await admin.createTopic(name, { partitions: 2, configs });
  const client = cluster.longLivedClient("admin");
  await createAcls(client, [createAcl("", { name, user: `reader-${cycle}` })]);
  using http = cluster.http(cycle);
  const field = { type: "STRING", data: "x" };
  const path = `/topics/${name}/records`;
  const record = { partition_id: 0, key: field, value: field };
  const result = await http<{ error_code: number }>("POST", `/proxy/v3/clusters/-${path}`, record);
  assertEquals(result.error_code, 200, JSON.stringify(result));
  await http("GET", `/api/v1${path}`);
  const offset = { topic: name, partition: 0, offset: 1 };
  assertEquals(await commitOffsets(client, "app-topics", [offset]), []);
  await deleteAcls(client, [{ resourceName: name }]);
  await admin.deleteTopic(name);
}

async function consolePages(cluster: SoakCluster, cycle: number): Promise<void> {
  using http = cluster.http(cycle);
  for (const path of ["/", "/metrics", "/health"]) await http("GET", path);
  for (const list of ["topics", "groups", "brokers", "connectors"]) {
    await http("GET", `/api/v1/${list}`);
  }
}

async function registry(cluster: SoakCluster, cycle: number): Promise<void> {
  using http = cluster.http(cycle);
  // Each deleted subject name leaves a DELETE_SUBJECT record in `_schemas`, so the names repeat.
  const subject = `/registry/subjects/app-${cycle % 20}-value`;
  const schema = JSON.stringify({ type: "record", name: `Event${cycle}`, fields: [] });
  const { id } = await http<{ id: number }>("POST", `${subject}/versions`, { schema });
  await http("GET", `/registry/schemas/ids/${id}`);
  await http("DELETE", subject);
  await http("DELETE", `${subject}?permanent=true`);
}

async function proxy(cluster: SoakCluster, cycle: number): Promise<void> {
  using http = cluster.http(cycle, "application/vnd.kafka.v2+json");
  const group = `/proxy/consumers/app-proxy-${cycle}`;
  const instance = `${group}/instances/reader`;
  await http("POST", group, { "name": "reader", "auto.offset.reset": "earliest" });
  await http("POST", `${instance}/subscription`, { topics: [EVENTS] });
  const hasRecords = async () => (await http<unknown[]>("GET", `${instance}/records`)).length > 0;
  await waitUntil(hasRecords, "records from the REST proxy", POLL);
  await http("DELETE", instance);
}

function waitForText(file: string, text: string): Promise<void> {
  const isWritten = async () => (await Deno.readTextFile(file)).includes(text);
  return waitUntil(isWritten, `"${text}" in ${file}`, POLL);
}

/** Passes records through the source and the sink that run from start to end. */
async function pipeline(cluster: SoakCluster, cycle: number): Promise<void> {
  const lines = Array.from({ length: 20 }, (_, i) => `[${cycle}.${i}]`);
  await appendLines(cluster.path("files/input"), ...lines);
  await waitForText(cluster.path("files/output"), lines.at(-1)!);
}

async function connectors(cluster: SoakCluster, cycle: number): Promise<void> {
  using http = cluster.http(cycle);
  const connector = `/connect/connectors/temporary-${cycle}`;
  const file = cluster.path(`files/output-${cycle}`);
  await appendLines(file);
  await http("PUT", `${connector}/config`, fileSink(file, EVENTS));
  await waitForText(file, RECORDS[0].value);
  await http("DELETE", connector);
}

/** The consumers among them read the records of `producers`. */
export const WORKLOADS: Readonly<Record<string, Workload>> = {
  connections: { periodMs: 2_000, run: connections },
  producers: { periodMs: 4_000, run: producers },
  transactions: { periodMs: 500, run: transactions },
  classicGroups: { periodMs: 9_000, run: groups("classic") },
  consumerGroups: { periodMs: 9_000, run: groups("consumer") },
  shareGroups: { periodMs: 15_000, run: shareGroups },
  topics: { periodMs: 6_000, run: topics },
  console: { periodMs: 9_000, run: consolePages },
  registry: { periodMs: 5_000, run: registry },
  proxy: { periodMs: 15_000, run: proxy },
  pipeline: { periodMs: 2_000, run: pipeline },
  connectors: { periodMs: 45_000, run: connectors },
};
