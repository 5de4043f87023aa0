import { assert, assertEquals, assertMatch, assertRejects } from "../lib/testing/assert.ts";
import { ConfigError } from "../config/parse.ts";
import { JobAbortedError } from "../lib/async/jobs.ts";
import { ErrorCode } from "../protocol/errors.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { DescribeCluster } from "../protocol/messages/60_describe_cluster.ts";
import { Metadata } from "../protocol/messages/03_metadata.ts";
import { DirectoryUnusableError } from "../storage/manager/log_directory.ts";
import { startBroker } from "./start_broker.ts";
import { ListenError } from "../broker/network/server.ts";
import { batchOf, produceBatch, readValues } from "../tests/support/wire_records.ts";
import { createTopic, describeTopics, TestBroker } from "../tests/support/test_broker.ts";
import { WireClient } from "../tests/support/wire_client.ts";
import { waitUntil } from "../lib/testing/wait.ts";

const ANY_PORT = "PLAINTEXT://127.0.0.1:0";

/** Creates a directory that is deleted on disposal. */
async function createTemporaryDirectory() {
  const path = await Deno.makeTempDir({ prefix: "takhin_" });
  return { path, [Symbol.asyncDispose]: () => Deno.remove(path, { recursive: true }) };
}

Deno.test("broker: records survive repeated restarts", async () => {
  await using node = await TestBroker.start();
  const { clusterId } = node.broker;
  const first = await node.connect();
  const topicId = await createTopic(first, "t", { partitions: 3 });
  const values: string[] = [];
  for (let start = 1; start <= 3; start++) {
    const client = await node.connect();
    await produceBatch(client, "t", batchOf([`start ${start}`]), { partition: 1 });
    values.push(`start ${start}`);
    assertEquals(await readValues(client, "t", 1), values);
    await node.restart();
    assertEquals(node.broker.clusterId, clusterId);
  }
  const [topic] = await describeTopics(await node.connect(), "t");
  assertEquals([topic.topicId, topic.partitions.length], [topicId, 3]);
  assertEquals(node.logger.lines.filter(({ level }) => level !== "info"), []);
});

Deno.test("broker: acknowledged records survive a crash, and the leader epoch increases", async () => {
  await using node = await TestBroker.start();
  const before = await node.connect();
  await createTopic(before, "t");
  await produceBatch(before, "t", batchOf(["acknowledged"]));
  const [{ partitions: [old] }] = await describeTopics(before, "t");
  await node.restart({ crash: true });
  const after = await node.connect();
  assertEquals(await readValues(after, "t"), ["acknowledged"]);
  const [{ partitions: [current] }] = await describeTopics(after, "t");
  assert(current.leaderEpoch > old.leaderEpoch);
  const next = await produceBatch(after, "t", batchOf(["next"]));
  assertEquals([next.errorCode, next.baseOffset], [ErrorCode.NONE, 1]);
});

Deno.test("broker: aborting startup during recovery leaves the data intact for the next start", async () => {
  await using directory = await createTemporaryDirectory();
  const config = { "listeners": ANY_PORT, "log.dirs": directory.path };
  const first = await startBroker({ config });
  using client = await WireClient.connect(first.listeners[0].port);
  await createTopic(client, "t");
  await produceBatch(client, "t", batchOf(["acknowledged"]));
  first.abandon();
  await assertRejects(() => startBroker({ config, signal: AbortSignal.abort() }), JobAbortedError);
  const names = Array.from(Deno.readDirSync(directory.path), ({ name }) => name);
  assert(!names.includes(".kafka_cleanshutdown"));
  const second = await startBroker({ config, signal: new AbortController().signal });
  using again = await WireClient.connect(second.listeners[0].port);
  assertEquals(await readValues(again, "t"), ["acknowledged"]);
  await second.close();
});

Deno.test("broker: close() is idempotent, and closes connections and listeners", async () => {
  await using node = await TestBroker.start();
  const { port } = node;
  const client = await node.connect();
  await Promise.all([node.broker.close(), node.broker.close()]);
  await node.broker.close();
  assert(await client.isClosed());
  assert(await WireClient.connect(port).then(() => false, () => true));
});

Deno.test("broker: a second node cannot use the same data directory", async () => {
  await using node = await TestBroker.start();
  const config = { "log.dirs": node.directory, listeners: ANY_PORT };
  const error = await assertRejects(() => startBroker({ config }), DirectoryUnusableError);
  assert(error.message.includes(`${node.directory} is in use`), error.message);
  const client = await node.connect();
  await createTopic(client, "t"); // The first node is unaffected.
});

Deno.test("broker: startup fails if a port is in use, and releases the directory and ports", async () => {
  await using directory = await createTemporaryDirectory();
  using occupied = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = occupied.addr;
  const attempts: Record<string, string>[] = [
    { listeners: `PLAINTEXT://127.0.0.1:${port}` },
    {
      "listeners": `${ANY_PORT},OTHER://127.0.0.1:${port}`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT",
    },
  ];
  for (const attempt of attempts) {
    const config = { "log.dirs": directory.path, ...attempt };
    const error = await assertRejects(() => startBroker({ config }), ListenError);
    assert(error.message.includes(`port ${port} is in use`), error.message);
  }
  const broker = await startBroker({ config: { "log.dirs": directory.path, listeners: ANY_PORT } });
  await broker.close();
});

Deno.test("broker: an invalid configuration is rejected before any file is written", async () => {
  await using directory = await createTemporaryDirectory();
  const invalid: [key: string, value: string][] = [
    ["no.such.key", "1"],
    ["num.partitions", "0"],
    ["process.roles", "nothing"],
    ["authorizer.class.name", "com.example.Authorizer"],
    ["listeners", "nonsense"],
  ];
  for (const [key, value] of invalid) {
    const config = { "log.dirs": directory.path, listeners: ANY_PORT, [key]: value };
    const error = await assertRejects(() => startBroker({ config }), ConfigError);
    assert(error.message.includes(key), error.message);
  }
  assertEquals([...Deno.readDirSync(directory.path)], []);
});

Deno.test("broker: startup fails if the metadata log is unreadable, and releases the directory", async () => {
  await using directory = await createTemporaryDirectory();
  const config = { "log.dirs": directory.path, listeners: ANY_PORT };
  await (await startBroker({ config })).close();
  const segment = `${directory.path}/__cluster_metadata-0/00000000000000000000.log`;
  const content = await Deno.readFile(segment);
  await Deno.writeTextFile(segment, "not a segment");
  await assertRejects(() => startBroker({ config }), Error, segment);
  await Deno.writeFile(segment, content);
  await (await startBroker({ config })).close();
});

Deno.test("broker: clients get the advertised address of the listener they connected to", async () => {
  await using node = await TestBroker.start({
    "listeners": "PLAINTEXT://127.0.0.1:0,OUTSIDE://127.0.0.1:0",
    "advertised.listeners": "PLAINTEXT://127.0.0.1:0,OUTSIDE://kafka.example.org:443",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT",
  });
  const [inside, outside] = node.broker.listeners;
  assertEquals([outside.host, outside.port], ["kafka.example.org", 443]);
  assertEquals(inside.host, "127.0.0.1");
  const boundPorts = node.broker.boundAddresses.map((text) => Number(text.split(":").at(-1)));
  assertEquals(boundPorts[0], inside.port);
  using fromOutside = await WireClient.connect(boundPorts[1]);
  const hosts = async (client: WireClient) =>
    (await client.request(Metadata, 12, { topics: [] })).brokers.map(({ host }) => host);
  assertEquals(await hosts(await node.connect()), ["127.0.0.1"]);
  assertEquals(await hosts(fromOutside), ["kafka.example.org"]);
});

Deno.test("broker: the controller listener serves only controller APIs", async () => {
  await using node = await TestBroker.start({
    "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
  });
  assertEquals(node.broker.listeners.map(({ name }) => name), ["PLAINTEXT"]);
  const port = Number(node.broker.boundAddresses[1].split(":").at(-1));
  using controller = await WireClient.connect(port);
  const { apiKeys } = await controller.request(ApiVersions, 0, {});
  const keys = apiKeys.map(({ apiKey }) => apiKey);
  assert(keys.includes(DescribeCluster.key) && !keys.includes(Metadata.key));
  const { brokers } = await controller.request(DescribeCluster, 1, { endpointType: 2 });
  assertEquals(brokers.map(({ port }) => port), [port]);
  await controller.send(Metadata, 12, { topics: [] });
  assert(await controller.isClosed());
});

Deno.test("broker: partitions are spread across log directories, and the controller learns the assignment", async () => {
  await using second = await createTemporaryDirectory();
  await using node = await TestBroker.start({ "metadata.log.dir": second.path });
  await node.restart({ configs: { "log.dirs": `${node.directory},${second.path}` } });
  const client = await node.connect();
  await createTopic(client, "t", { partitions: 4 });
  const directoryId = async (path: string) => {
    const text = await Deno.readTextFile(`${path}/meta.properties`);
    return /^directory\.id=(.+)$/m.exec(text)![1];
  };
  const idOfFirst = await directoryId(node.directory);
  const idOfSecond = await directoryId(second.path);
  const assigned = () =>
    node.broker["metadata"].loader.image.topicsByName.get("t")!.partitions
      .map(({ directories }) => directories[0]);
  // Logs are created and reported in the background.
  await waitUntil(() => assigned().every((id) => id === idOfFirst || id === idOfSecond));
  const partitionDirectories = (path: string) =>
    [...Deno.readDirSync(path)].map(({ name }) => name).filter((name) => name.startsWith("t-"));
  const [inFirst, inSecond] = [node.directory, second.path].map(partitionDirectories);
  assertEquals([inFirst.length, inSecond.length], [2, 2]);
  const expected = [0, 1, 2, 3].map((i) => inFirst.includes(`t-${i}`) ? idOfFirst : idOfSecond);
  assertEquals(assigned(), expected);
  await node.restart();
  assertEquals(await readValues(await node.connect(), "t", 3), []);
  await node.broker.close();
});

Deno.test("broker: a stray partition directory is renamed, with a warning", async () => {
  await using node = await TestBroker.start();
  await node.broker.close();
  await Deno.mkdir(`${node.directory}/unknown-0`);
  await Deno.writeTextFile(`${node.directory}/unknown-0/00000000000000000000.log`, "stray data");
  await node.restart();
  const [line] = node.logger.of(
    "directory does not belong to any replica on this broker; renamed it as a stray log",
  );
  assertEquals([line.level, line.fields.folder], ["warn", "unknown-0"]);
  const strayName = String(line.fields.keptAs);
  assertMatch(strayName, /^unknown-0\.[0-9a-f]{32}-stray$/);
  const content = await Deno.readTextFile(
    `${node.directory}/${strayName}/00000000000000000000.log`,
  );
  assertEquals(content, "stray data");
});
