/** `proxy`: Kafka clients consume the records produced through the REST proxy, and vice versa. */
import { eventually } from "../../../lib/testing/wait.ts";
import { mustRun } from "../../support/processes/run.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { PROXY } from "../../../services/proxy/mount.ts";
import { REGISTRY } from "../../../services/registry/mount.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { compatFile, PYTHON } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

const RECORDS = 200;

const V2 = "application/vnd.kafka.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";

/** The value that every registry client writes, each with its own schemas. */
const ORDER = { id: 7 };
const SCHEMAS = {
  avro: '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}',
  jsonschema: '{"title":"Order","type":"object","properties":{"id":{"type":"integer"}}}',
  protobuf: 'syntax = "proto3"; package shop; message Order { int64 id = 1; }',
};
/** The registry's schema type for each embedded format. */
const TYPES = { avro: "AVRO", jsonschema: "JSON", protobuf: "PROTOBUF" };

/** Sends a request to the proxy. Throws if the response is an error. */
type SendRequest = (method: string, path: string, type: string, body?: string) => Promise<string>;

const proxyClient = (url: string): SendRequest => async (method, path, type, body) => {
  const headers = { accept: method === "GET" ? type : "*/*", "content-type": type };
  const response = await fetch(path.startsWith("http") ? path : url + path, {
    method,
    headers,
    body,
  });
  const text = await response.text();
  requireTrue(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return text;
};

const numbers = Array.from({ length: RECORDS }, (_, i) => i);
/**
 * The line format of Kafka's tools and kcat. Consumers with the `json` format require JSON keys
 * too.
 */
const lineOf = (i: number) => `${i}\t{"id":${i}}\n`;

/** Sorts lines by key, because consumers return them grouped by partition. */
const sortedByKey = (lines: string) =>
  lines.trimEnd().split("\n").sort((a, b) => parseInt(a) - parseInt(b)).join("\n");

async function writeStream(send: SendRequest): Promise<void> {
  const [cluster] = JSON.parse(await send("GET", "/v3/clusters", "application/json")).data;
  const path = `/v3/clusters/${cluster.cluster_id}/topics/stream/records`;
  const records = numbers.map((i) =>
    `{"key":{"type":"STRING","data":"${i}"},"value":{"type":"JSON","data":{"id":${i}}}}`
  );
  const responses = await send("POST", path, "application/json", records.join("\n"));
  const written = responses.trimEnd().split("\r\n").filter((line) =>
    JSON.parse(line).error_code === 200
  );
  requireSame(String(written.length), String(RECORDS), "records written");
}

/** Creates a consumer instance that subscribes to the topic, and returns its URL. */
async function createInstance(send: SendRequest, topic: string): Promise<string> {
  const settings = { format: "json", "auto.offset.reset": "earliest", "fetch.min.bytes": 1 };
  const { base_uri } = JSON.parse(
    await send("POST", "/consumers/readers", V2, JSON.stringify(settings)),
  );
  await send("POST", `${base_uri}/subscription`, V2, JSON.stringify({ topics: [topic] }));
  return base_uri;
}

/** Consumes the topic `shared` with two instances of one group, then deletes the instances. */
async function consumeWithTwoInstances(send: SendRequest): Promise<void> {
  const instances = [
    await createInstance(send, "shared"),
    await createInstance(send, "shared"),
  ];
  const ids: number[] = [];
  await eventually(
    "each instance has a partition, and all records are read",
    async (observe) => {
      const assignmentSizes: number[] = [];
      for (const instance of instances) {
        const records = JSON.parse(
          await send("GET", `${instance}/records?timeout=200`, JSON_V2),
        );
        ids.push(...records.map(({ value }: { value: { id: number } }) => value.id));
        assignmentSizes.push(
          JSON.parse(await send("GET", `${instance}/assignments`, V2)).partitions.length,
        );
      }
      observe(`${ids.length} records, partitions ${assignmentSizes}`);
      return ids.length >= RECORDS && assignmentSizes.join() === "1,1" ? true : undefined;
    },
  );
  requireSame(ids.sort((a, b) => a - b).join(), numbers.join(), "records read");
  for (const instance of instances) await send("DELETE", instance, V2);
}

export async function proxy(report: Report, kafkaTools: KafkaTools): Promise<void> {
  await using node = await TestBroker.start({ "num.partitions": "2" }, {
    httpAddress: "127.0.0.1:0",
    mounts: [PROXY, REGISTRY],
  });
  const url = node.broker.httpUrl;
  const send = proxyClient(`${url}/proxy`);
  const bootstrap = node.broker.bootstrapServers;
  const expected = numbers.map(lineOf).join("").trimEnd();

  await report.check("kcat consumes the records of a streaming produce request", async () => {
    await writeStream(send);
    const form = ["-f", "%k\t%s\n", "-e", "-q", "-o", "beginning"];
    const output = await mustRun(["kcat", "-C", "-b", bootstrap, "-t", "stream", ...form]);
    requireSame(sortedByKey(new TextDecoder().decode(output)), expected, "kcat");
  });

  const byKafka = report.check("Kafka's console consumer consumes the same records", async () => {
    const output = await kafkaTools.mustRun("kafka-console-consumer", [
      ...["--bootstrap-server", bootstrap, "--topic", "stream", "--from-beginning"],
      ...["--max-messages", String(RECORDS), "--timeout-ms", "20000"],
      ...["--formatter-property", "print.key=true"],
    ]);
    requireSame(sortedByKey(output), expected, "Kafka's consumer");
  });

  const byPython = report.check(
    "confluent-kafka for Python consumes records produced with schemas",
    async () => {
      for (const [format, value_schema] of Object.entries(SCHEMAS)) {
        const topic = `orders-${TYPES[format as keyof typeof TYPES]}`;
        const body = JSON.stringify({ value_schema, records: [{ value: ORDER, partition: 0 }] });
        const path = `/topics/${topic}`;
        await send("POST", path, `application/vnd.kafka.${format}.v2+json`, body);
      }
      const client = compatFile("clients/registry_client.py");
      await mustRun([PYTHON, client, `${url}/registry`, "orders", "consume", bootstrap]);
    },
  );

  await Promise.all([byKafka, byPython]);

  await report.check(
    "two instances in a group share the records from Kafka's console producer",
    async () => {
      await kafkaTools.mustRun(
        "kafka-console-producer",
        [
          ...["--bootstrap-server", bootstrap, "--topic", "shared"],
          ...["--reader-property", "parse.key=true"],
        ],
        numbers.map(lineOf).join(""),
      );
      await consumeWithTwoInstances(send);
      const groups = ["--bootstrap-server", bootstrap, "--describe", "--group", "readers"];
      const lags = (await kafkaTools.mustRun("kafka-consumer-groups", groups)).trim().split("\n")
        .filter((line) => line.includes("shared")).map((line) => line.split(/\s+/)[5]);
      requireSame(lags.join(), "0,0", "consumer lag according to kafka-consumer-groups");
    },
  );
}
