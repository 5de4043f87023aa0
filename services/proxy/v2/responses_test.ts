/**
 * The expected statuses, error codes and fields were written from a reading of Confluent's source:
 * `resources/v2/` and `Errors.java` in confluentinc/kafka-rest, and `KafkaExceptionMapper.java`
 * in confluentinc/rest-utils. They are not recorded responses, and no test runs Confluent's proxy.
 */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { runCases, type TestCase } from "../testing/test_cases.ts";
import { ProxyNode } from "../testing/proxy_node.ts";

const V2 = "application/vnd.kafka.v2+json";
const BINARY = "application/vnd.kafka.binary.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";
const AVRO = "application/vnd.kafka.avro.v2+json";

const NO_ERROR = { error_code: null, error: null };

const TOPICS: readonly TestCase[] = [
  ["GET /", 200, {}],
  ["POST / {}", 200, {}],
  ["GET /brokers", 200, { brokers: [1] }],
  ["GET /topics", 200, ["t"]],
  ["GET /topics/t", 200, {
    name: "t",
    configs: { "cleanup.policy": "delete" },
    partitions: [
      { partition: 0, leader: 1, replicas: [{ broker: 1, leader: true, in_sync: true }] },
      { partition: 1, leader: 1 },
    ],
  }],
  ["GET /topics/none", 404, 40403],
  ["GET /topics/t/partitions", 200, [{ partition: 0 }, { partition: 1 }]],
  ["GET /topics/none/partitions", 404, 40403],
  ["GET /topics/t/partitions/1", 200, { partition: 1, leader: 1 }],
  ["GET /topics/t/partitions/1000", 404, { error_code: 40402, message: "Partition not found." }],
  ["GET /topics/t/partitions/one", 404, 404],
  ["GET /topics/t/partitions/0/offsets", 200, { beginning_offset: 0, end_offset: 0 }],
  ["GET /topics/t/partitions/9/offsets", 404, 40402],
  ["GET /nothing", 404, { error_code: 404, message: "HTTP 404 Not Found" }],
  ["DELETE /topics/t", 405, { error_code: 405, message: "HTTP 405 Method Not Allowed" }],
];

const PRODUCE_JSON: readonly TestCase[] = [
  [
    'POST /topics/t {"records":[{"key":"k","value":{"a":1},"partition":0},{"value":null,"partition":0}]}',
    200,
    {
      offsets: [{ partition: 0, offset: 0, ...NO_ERROR }, { partition: 0, offset: 1, ...NO_ERROR }],
      key_schema_id: null,
      value_schema_id: null,
    },
  ],
  ['POST /topics/t/partitions/1 {"records":[{"value":[53.4,"x",null]}]}', 200, {
    offsets: [{ partition: 1, offset: 0, ...NO_ERROR }],
  }],
  ['POST /topics/t {"records":[{"value":1,"partition":9}]}', 200, {
    offsets: [{ partition: null, offset: null }],
  }],
  ['POST /topics/none {"records":[{"value":1}]}', 200, {
    offsets: [{ partition: null, offset: null, error_code: 50003 }],
  }],
  ["POST /topics/t", 422, 422],
  ["POST /topics/t {}", 422, 422],
  ['POST /topics/t {"records":[]}', 422, 422],
  ['POST /topics/t {"records":[{"value":1,"color":2}]}', 422, {
    error_code: 422,
    message: "Unrecognized field: color",
  }],
  ['POST /topics/t {"records":[', 400],
];

const PRODUCE_BINARY: readonly TestCase[] = [
  ['POST /topics/t {"records":[{"key":"a2V5","value":"dmFsdWU=","partition":0}]}', 200, {
    offsets: [{ partition: 0, offset: 2, ...NO_ERROR }],
  }],
  ['POST /topics/t {"records":[{"value":"fooba"}]}', 400, 400],
  ['POST /topics/t {"records":[{"value":{"a":1}}]}', 400, 400],
];

const PRODUCE_AVRO: readonly TestCase[] = [
  ['POST /topics/t {"records":[{"value":1}]}', 422, {
    error_code: 42202,
    message: "Request includes values but does not include value schema",
  }],
  [`POST /topics/t {"value_schema":"\\"int\\"","records":[{"key":1,"value":1}]}`, 422, {
    error_code: 42201,
    message: "Request includes keys but does not include key schema",
  }],
  [`POST /topics/t {"value_schema":"\\"int\\"","records":[{"value":1,"partition":1}]}`, 200, {
    offsets: [{ partition: 1, offset: 1, ...NO_ERROR }],
    key_schema_id: null,
    value_schema_id: 1,
  }],
  [`POST /topics/t {"value_schema_id":1,"records":[{"value":"one"}]}`, 400, 400],
  [`POST /topics/t {"value_schema":"int","records":[{"value":1}]}`, 422, 42205],
  [`POST /topics/t {"value_schema_id":77,"records":[{"value":1}]}`, 422, 42207],
];

const INSTANCE = "/consumers/g/instances/i";
const PARTITION = '"topic":"t","partition":0';

const CONSUMERS: readonly TestCase[] = [
  [
    'POST /consumers/g {"name":"i","format":"binary","auto.offset.reset":"earliest","auto.commit.enable":"false","fetch.min.bytes":1,"consumer.request.timeout.ms":60000}',
    200,
    {
      instance_id: "i",
    },
  ],
  ['POST /consumers/g {"name":"i"}', 409, {
    error_code: 40902,
    message: "Consumer with specified consumer ID already exists in the specified consumer group.",
  }],
  ['POST /consumers/g {"format":"text"}', 422, 422],
  ['POST /consumers/g {"auto.offset.reset":"bad-config"}', 422, 42204],
  ['POST /consumers/g {"auto.commit.enable":"maybe"}', 422, 42204],
  ['POST /consumers/g {"fetch.min.bytes":-2}', 422, 40001],
  ['POST /consumers/g {"color":1}', 422, 422],
  ["POST /consumers/other", 200],
  [`GET ${INSTANCE}/subscription`, 200, { topics: [] }],
  [`GET ${INSTANCE}/assignments`, 200, { partitions: [] }],
  [`GET ${INSTANCE}/records`, 409, 40903],
  [`POST ${INSTANCE}/subscription`, 422, 422],
  [`POST ${INSTANCE}/assignments {"partitions":[{${PARTITION}}]}`, 204],
  [`GET ${INSTANCE}/assignments`, 200, { partitions: [{ topic: "t", partition: 0 }] }],
  [`POST ${INSTANCE}/subscription {"topics":["t"]}`, 409, 40903],
  [`POST ${INSTANCE}/positions/beginning {"partitions":[{${PARTITION}}]}`, 204],
  [`POST ${INSTANCE}/positions {"offsets":[{${PARTITION},"offset":1}]}`, 204],
  [
    `POST ${INSTANCE}/positions {"timestamps":[{${PARTITION},"timestamp":"2026-02-05T19:14:42Z"}]}`,
    204,
  ],
  [`POST ${INSTANCE}/positions {"offsets":[{"topic":"t","partition":1,"offset":1}]}`, 409, 40903],
  [`POST ${INSTANCE}/positions/end {"partitions":[{"topic":"t","partition":1}]}`, 409, 40903],
  [`POST ${INSTANCE}/offsets {"offsets":[{${PARTITION},"offset":0}]}`, 200, []],
  [`GET ${INSTANCE}/offsets`, 404, { error_code: 40402, message: "Partition not found." }],
  [`DELETE ${INSTANCE}/subscription`, 204],
  [`POST ${INSTANCE}/subscription {"topic_pattern":"t.*"}`, 204],
  [`DELETE ${INSTANCE}`, 204],
  [`DELETE ${INSTANCE}`, 404, { error_code: 40403, message: "Consumer instance not found." }],
  [`GET ${INSTANCE}/records`, 404, 40403],
  [`POST ${INSTANCE}/offsets`, 404, 40403],
];

Deno.test("proxy v2: responses match Confluent REST Proxy", async () => {
  await using proxy = await ProxyNode.start({ "auto.create.topics.enable": "false" });
  await proxy.createTopic("t", 2);
  await runCases(proxy, TOPICS, { type: V2 });
  await runCases(proxy, PRODUCE_JSON, { type: JSON_V2 });
  await runCases(proxy, PRODUCE_BINARY, { type: BINARY });
  await runCases(proxy, PRODUCE_AVRO, { type: AVRO });
  await runCases(proxy, CONSUMERS, { type: V2 });
});

Deno.test("proxy: each API version responds with its own media type and rejects unsupported ones", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const body = { records: [{ value: "YQ==" }] };
  for (
    const [method, path, options, status, type] of [
      ["GET", "/topics", {}, 200, V2],
      ["GET", "/topics", { accept: "application/json" }, 406, "application/json"],
      ["GET", "/topics", { accept: "*/*" }, 200, V2],
      ["GET", "/topics/none", {}, 404, V2],
      ["POST", "/topics/t", { type: BINARY, body }, 200, V2],
      ["POST", "/topics/t", { type: null, body }, 200, V2],
      ["POST", "/topics/t", { type: "application/json", body }, 415, V2],
      ["POST", "/topics/t", { type: V2, body }, 415, V2],
      ["GET", "/consumers/g/instances/none/records", {}, 404, BINARY],
      ["GET", "/v3/clusters", {}, 200, "application/json"],
      ["GET", "/v3/clusters", { accept: V2 }, 406, "application/json"],
      ["POST", `${proxy.cluster}/topics`, { type: V2, body: {} }, 415, "application/json"],
    ] as const
  ) {
    const response = await proxy.request(method, path, options);
    const actual = [response.status, response.headers.get("content-type")];
    assertEquals(actual, [status, type], `${method} ${path} ${JSON.stringify(options)}`);
  }
});
