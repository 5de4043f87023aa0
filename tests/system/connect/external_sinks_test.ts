/** Runs the S3 and PostgreSQL sinks in worker processes, against real servers. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { S3Store } from "../../../lib/object_store/s3/s3_store.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { POLL } from "../../support/connect/connect_api.ts";
import { ConnectNode } from "../../support/connect/connect_node.ts";
import { PostgresServer, postgresTest } from "../../support/connect/postgres.ts";
import { SinkDatabase, UPSERT } from "../../support/connect/postgres_sink.ts";
import { s3Test, startS3Server } from "../../support/s3_server.ts";
import { produceRecords } from "../../support/topics.ts";

const JSON_VALUES = {
  "topics": "t",
  "key.converter": "StringConverter",
  "value.converter": "JsonConverter",
  "value.converter.schemas.enable": "false",
};

/** The key of each record is its `id`. */
async function produce(node: ConnectNode, values: readonly { id: number; v?: unknown }[]) {
  using client = node.client();
  const encode = (json: unknown) => new TextEncoder().encode(JSON.stringify(json));
  const records = values.map((json) => ({
    key: encode(json.id),
    value: encode(json),
    timestamp: 0,
  }));
  await produceRecords(client, "t", records);
}

/** Forwards to a local port, but calls `onStored` instead of returning the first PUT's response. */
async function startProxy(port: number, onStored: () => void) {
  let hasIntercepted = false;
  const proxy = createServer((client) => {
    const upstream = connect(port, "127.0.0.1");
    let isPut = false;
    client.on("data", (chunk) => isPut ||= chunk.toString("latin1").startsWith("PUT ")).pipe(
      upstream,
    );
    upstream.on("data", (chunk) => {
      if (!isPut || hasIntercepted) return client.write(chunk);
      hasIntercepted = true;
      onStored();
    });
    for (const [socket, other] of [[client, upstream], [upstream, client]]) {
      socket.on("error", () => other.destroy()).on("close", () => other.destroy());
    }
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  return { url, [Symbol.dispose]: () => void proxy.close() };
}

s3Test("S3 sink: a worker killed between upload and commit repeats the same object", async () => {
  await using server = await startS3Server();
  const stored = Promise.withResolvers<void>();
  using proxy = await startProxy(Number(new URL(server.endpoint).port), stored.resolve);
  await using node = await ConnectNode.start();
  await produce(node, [{ id: 0 }, { id: 1 }]);
  await node.api.put("s3", {
    ...JSON_VALUES,
    "connector.class": "io.confluent.connect.s3.S3SinkConnector",
    "store.url": proxy.url,
    "s3.bucket.name": server.bucket,
    "s3.region": "us-east-1",
    "aws.access.key.id": server.accessKeyId,
    "aws.secret.access.key": server.secretAccessKey,
    "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
    "flush.size": "3",
    "rotate.max.age.ms": "0",
  });
  await stored.promise;
  // Without the committed range, the next worker would put offset 2 in the first object.
  await produce(node, [{ id: 2 }, { id: 3 }]);
  Deno.kill(node.workerPid("s3"), "SIGKILL");
  const location = { ...server, prefix: "topics/t/partition=0/", region: null };
  const store = new S3Store(location, { env: (name) => server.env[name] });
  try {
    const list = async () => (await store.list("")).objects.map(({ key }) => key).sort();
    await waitUntil(async () => (await list()).length > 1, "the second object", POLL);
    assertEquals(await list(), ["t+0+0000000000.json", "t+0+0000000002.json"]);
    const objects = await Promise.all((await list()).map((key) => store.get(key)));
    assertEquals(objects.map((object) => new TextDecoder().decode(object!.bytes)), [
      '{"id":0}\n{"id":1}\n',
      '{"id":2}\n{"id":3}\n',
    ]);
  } finally {
    store.close();
  }
});

postgresTest(
  "PostgreSQL sink: it writes dead letters, and resumes after a database crash",
  async () => {
    await using server = await PostgresServer.start();
    await using node = await ConnectNode.start();
    await using before = await server.connect();
    await before.query("CREATE TABLE t (id int PRIMARY KEY, v int)");
    await produce(node, [{ id: 1, v: 1 }, { id: 2, v: "bad" }, { id: 1, v: 2 }]);
    await node.api.put("sql", {
      ...new SinkDatabase(server, before).config(UPSERT),
      ...JSON_VALUES,
      "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
      "primary.key.fields": "id",
      "errors.tolerance": "all",
      "errors.deadletterqueue.topic.name": "dead",
      "errors.deadletterqueue.topic.replication.factor": "1",
    });
    await node.waitForValues("dead", 1);
    await server.crash();
    await produce(node, [{ id: 3, v: 3 }]);
    await server.restart();
    await using after = await server.connect();
    const db = new SinkDatabase(server, after);
    await waitUntil(async () => (await db.rows()).length > 1, "the row after the crash", POLL);
    assertEquals(await db.rows(), ["(1,2)", "(3,3)"]);
    assert((await node.waitForValues("dead", 1)).every((value) => value === '{"id":2,"v":"bad"}'));
  },
);
