/**
 * The expected statuses, error codes and fields were written from a reading of Confluent's source:
 * `api/v3/openapi.yaml` and `Errors.java` in confluentinc/kafka-rest, and `KafkaExceptionMapper.java`
 * in confluentinc/rest-utils. They are not recorded responses, and no test runs Confluent's proxy.
 */
import { runCases, type TestCase } from "../testing/test_cases.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { LoopDeadline } from "../../../lib/testing/wait.ts";

const NOT_FOUND = "HTTP 404 Not Found";

const RESOURCES: readonly TestCase[] = [
  ["GET /../", 200, {
    kind: "KafkaClusterList",
    metadata: { next: null },
    data: [{ kind: "KafkaCluster" }],
  }],
  ["GET /../none", 404, { error_code: 404, message: NOT_FOUND }],
  ["GET ", 200, { kind: "KafkaCluster" }],
  ["GET /brokers", 200, { kind: "KafkaBrokerList", data: [{ broker_id: 1, rack: null }] }],
  ["GET /brokers/1", 200, { kind: "KafkaBroker", broker_id: 1 }],
  ["GET /brokers/2", 404, 404],
  ["GET /brokers/one", 404, 404],
  ["GET /brokers/1/partition-replicas", 200, { kind: "KafkaReplicaList" }],
  ["GET /brokers/2/partition-replicas", 404, {
    error_code: 404,
    message: "Broker 2 cannot be found.",
  }],
  ["GET /nothing", 404, 404],
  ["DELETE ", 405, 405],

  ["GET /topics", 200, { kind: "KafkaTopicList", data: [] }],
  [
    'POST /topics {"topic_name":"t","partitions_count":2,"configs":[{"name":"cleanup.policy","value":"compact"}]}',
    201,
    {
      kind: "KafkaTopic",
      topic_name: "t",
      is_internal: false,
      replication_factor: 1,
      partitions_count: 2,
      authorized_operations: [],
    },
  ],
  ['POST /topics {"topic_name":"t"}', 400, {
    error_code: 40002,
    message: "Topic 't' already exists.",
  }],
  ['POST /topics {"topic_name":"u","validate_only":true}', 200, {
    topic_name: "u",
    partitions_count: 1,
  }],
  ["GET /topics/u", 404, 40403],
  ['POST /topics {"topic_name":"u","replication_factor":2}', 400, 40002],
  ['POST /topics {"topic_name":"u","partitions_count":0}', 400, 40002],
  ['POST /topics {"topic_name":"u","configs":[{"name":"none","value":"1"}]}', 400, 40002],
  ['POST /topics {"topic_name":"u","replicas_assignments":{"0":[1],"1":[1],"2":[1]}}', 201, {
    partitions_count: 3,
    replication_factor: 1,
  }],
  ["POST /topics", 422, {
    error_code: 42206,
    message: "Payload error. Request body is empty. Data is required.",
  }],
  ["POST /topics foobar", 400],
  ["POST /topics {}", 400],
  ['POST /topics {"topic_name":"v","color":1}', 422, {
    error_code: 422,
    message: "Unrecognized field: color",
  }],
  ["GET /topics/t", 200, { topic_name: "t", authorized_operations: [] }],
  ["GET /topics/none", 404, {
    error_code: 40403,
    message: "This server does not host this topic-partition.",
  }],
  ['PATCH /topics/t {"partitions_count":3}', 200, { partitions_count: 3 }],
  ['PATCH /topics/t {"partitions_count":3}', 400, 40002],
  ['PATCH /topics/t {"partitions_count":1}', 400, 40002],
  ['PATCH /topics/none {"partitions_count":1}', 404, 40403],
  ["PATCH /topics/t", 422, 42206],
  ["DELETE /topics/u", 204],
  ["DELETE /topics/u", 404, 40403],
  ["DELETE /topics/", 405, 405],
  ["GET /../none/topics", 404, { error_code: 404, message: "Cluster none cannot be found." }],
  ["GET /../none/topics/t", 404, 404],
  ["DELETE /../none/topics/t", 404, 404],
  ['POST /../none/topics {"topic_name":"w"}', 404, 404],

  ["GET /topics/t/partitions", 200, {
    kind: "KafkaPartitionList",
    data: [{ partition_id: 0 }, { partition_id: 1 }, { partition_id: 2 }],
  }],
  ["GET /topics/none/partitions", 404, 40403],
  ["GET /topics/t/partitions/2", 200, { kind: "KafkaPartition", topic_name: "t", partition_id: 2 }],
  ["GET /topics/t/partitions/3", 404, { error_code: 404, message: NOT_FOUND }],
  ["GET /topics/none/partitions/0", 404, {
    error_code: 40403,
    message: "This server does not host topic-partition 0 for topic none",
  }],
  ["GET /topics/t/partitions/0/replicas", 200, {
    kind: "KafkaReplicaList",
    data: [{ broker_id: 1, is_leader: true, is_in_sync: true }],
  }],
  ["GET /topics/t/partitions/3/replicas", 404, 404],
  ["GET /topics/t/partitions/0/replicas/1", 200, { kind: "KafkaReplica", broker_id: 1 }],
  ["GET /topics/t/partitions/0/replicas/2", 404, 404],
  ["GET /topics/t/partitions/0/reassignment", 404, 404],
  ["GET /topics/t/partitions/-/reassignment", 200, { kind: "KafkaReassignmentList", data: [] }],
  ["GET /topics/-/partitions/-/reassignment", 200, { kind: "KafkaReassignmentList", data: [] }],
  ["GET /topics/t/partitions/0/offset", 200, { earliest_offset: 0, latest_offset: 0 }],
  ["GET /topics/t/partitions/0/offset?offset_type=latest", 400, 400],
  ["GET /topics/t/partitions/3/offset", 404, 40402],
];

const CONFIGS: readonly TestCase[] = [
  ["GET /topics/t/configs/cleanup.policy", 200, {
    kind: "KafkaTopicConfig",
    value: "delete",
    is_default: true,
    is_read_only: false,
    is_sensitive: false,
    source: "DEFAULT_CONFIG",
    synonyms: [{ name: "log.cleanup.policy", value: "delete", source: "DEFAULT_CONFIG" }],
  }],
  ["GET /topics/t/configs/none", 404, { error_code: 404, message: NOT_FOUND }],
  ["GET /topics/none/configs", 404, 40403],
  ["GET /topics/none/configs/cleanup.policy", 404, 40403],
  ["GET /../none/topics/t/configs", 404, 404],
  ['PUT /topics/t/configs/cleanup.policy {"value":"compact"}', 204],
  ["GET /topics/t/configs/cleanup.policy", 200, {
    value: "compact",
    is_default: false,
    source: "DYNAMIC_TOPIC_CONFIG",
  }],
  ['PUT /topics/t/configs/cleanup.policy {"value":"often"}', 400, 40002],
  ["PUT /topics/t/configs/cleanup.policy", 422, 42206],
  ['PUT /topics/t/configs/none {"value":"1"}', 404, 404],
  ['PUT /topics/none/configs/cleanup.policy {"value":"compact"}', 404, 40403],
  ["DELETE /topics/t/configs/cleanup.policy", 204],
  ["DELETE /topics/t/configs/none", 404, 404],
  ["DELETE /topics/none/configs/cleanup.policy", 404, 40403],
  [
    'POST /topics/t/configs:alter {"data":[{"name":"cleanup.policy","value":"compact"},{"name":"retention.ms","value":"5"}]}',
    204,
  ],
  ['POST /topics/t/configs:alter {"data":[{"name":"retention.ms","operation":"DELETE"}]}', 204],
  ['POST /topics/t/configs:alter {"data":[{"name":"none","value":"1"}]}', 404, 404],
  ['POST /topics/t/configs:alter {"data":[{"name":"retention.ms","operation":"ADD"}]}', 400],
  ["POST /topics/t/configs:alter {}", 400],
  ["POST /topics/t/configs:alter", 422, 42206],
  ["GET /topics/t/configs/cleanup.policy", 200, { value: "compact" }],
  [
    'POST /topics/-/configs:alter {"data":[{"topic_name":"t","configs":[{"name":"retention.ms","value":"6"}]},{"topic_name":"u","configs":[{"name":"retention.ms","value":"soon"}]}]}',
    207,
    {
      failures: [{ topic_name: "u", error_code: 40002 }],
    },
  ],
  [
    'POST /topics/-/configs:alter {"data":[{"topic_name":"none","configs":[{"name":"retention.ms","value":"6"}]}]}',
    404,
  ],
  [
    'POST /topics/-/configs:alter {"validate_only":true,"data":[{"topic_name":"t","configs":[{"name":"retention.ms","value":"7"}]}]}',
    204,
  ],
  ["GET /topics/t/configs/retention.ms", 200, { value: "6" }],
  ["GET /topics/-/configs", 200, { kind: "KafkaTopicConfigList" }],
  ["GET /brokers/-/configs", 200, { kind: "KafkaBrokerConfigList" }],
  ["GET /brokers/1/configs/log.retention.ms", 200, { kind: "KafkaBrokerConfig", broker_id: 1 }],
  ["GET /brokers/1/configs/none", 404, 404],
  ["GET /brokers/9/configs", 404],
  ["GET /broker-configs", 200, { kind: "KafkaClusterConfigList" }],
  ["GET /broker-configs/log.retention.ms", 404, 404],
  ['PUT /broker-configs/log.retention.ms {"value":"1000"}', 204],
  ["GET /broker-configs/log.retention.ms", 200, {
    kind: "KafkaClusterConfig",
    config_type: "BROKER",
    value: "1000",
    source: "DYNAMIC_DEFAULT_BROKER_CONFIG",
  }],
  ['POST /broker-configs:alter {"data":[{"name":"log.retention.ms","operation":"DELETE"}]}', 204],
  ["DELETE /broker-configs/log.retention.ms", 404, 404],
];

const GROUPS: readonly TestCase[] = [
  ["GET /consumer-groups", 200, { kind: "KafkaConsumerGroupList", data: [] }],
  ["GET /../none/consumer-groups", 404, {
    error_code: 404,
    message: "Cluster none could not be found.",
  }],
  ["GET /consumer-groups/g", 404, { error_code: 404, message: NOT_FOUND }],
  ["GET /consumer-groups/g/consumers", 404, { message: "Consumer Group g does not exist." }],
  ["GET /consumer-groups/g/consumers/c", 404, 404],
  ["GET /consumer-groups/g/consumers/c/assignments", 404, 404],
  ["GET /consumer-groups/g/lags", 404, { message: "Consumer Group g could not be found." }],
  ["GET /consumer-groups/g/lags/t/partitions/0", 404, 404],
  ["GET /consumer-groups/g/lag-summary", 404, { message: "Consumer Group g could not be found." }],
];

const RECORDS: readonly TestCase[] = [
  ["POST /topics/u/records", 200],
  ['POST /topics/u/records {"partition_id":1,"value":{"type":"BINARY","data":"YQ=="}}', 200, {
    error_code: 200,
    topic_name: "u",
    partition_id: 1,
    offset: 0,
    key: undefined,
    value: { type: "BINARY", size: 1, schema_id: undefined },
  }],
  [
    'POST /topics/u/records {"key":{"type":"STRING","data":null},"value":{"type":"JSON","data":null}}',
    200,
    {
      error_code: 200,
      key: { type: "STRING", size: -1 },
      value: { type: "JSON", size: -1 },
    },
  ],
  ["POST /topics/u/records {}", 200, 200],
  ['POST /topics/u/records {"value":{"type":"BINARY","data":"fooba"}}', 200, 400],
  ['POST /topics/u/records {"value":{"type":"STRING","data":1}}', 200, 400],
  ['POST /topics/u/records {"value":{"type":"TEXT","data":"1"}}', 200, 400],
  ['POST /topics/u/records {"records":{"subject":"foobar"}}', 200, 400],
  ['POST /topics/u/records {"key":{"type":"BINARY","subject":"foobar"}}', 200, 400],
  ['POST /topics/u/records {"key":{"type":"BINARY","subject_name_strategy":"TOPIC"}}', 200, 400],
  ['POST /topics/u/records {"key":{"type":"STRING","schema_id":1}}', 200, 400],
  ['POST /topics/u/records {"key":{"type":"AVRO","schema_version":1}}', 200, 400],
  ['POST /topics/u/records {"key":{"type":"AVRO"}}', 200, 400],
  ['POST /topics/u/records {"key":{"schema_id":1,"schema_version":1}}', 200, 400],
  ['POST /topics/u/records {"key":{"subject_name_strategy":"RECORD_NAME","data":1}}', 200, 400],
  ['POST /topics/u/records {"partition_id":-1}', 200, {
    error_code: 40402,
    message: "Partition not found.",
  }],
  ['POST /topics/u/records {"partition_id":7}', 200, 40401],
  ['POST /topics/u/records {"timestamp":"2026-02-05T19:14:42Z"}', 200, {
    timestamp: "2026-02-05T19:14:42Z",
  }],
  ['POST /topics/u/records {"headers":[{"name":"h","value":"YQ"}]}', 200, 400],
  ["POST /topics/u/records foobar", 200, 400],
  ["GET /topics/u/records", 405, 405],
  ["POST /topics/u/records:batch", 422, 42208],
  ['POST /topics/u/records:batch {"entries":[]}', 422, {
    error_code: 42208,
    message: "Empty batch.",
  }],
  ['POST /topics/u/records:batch {"records":{}}', 422, {
    error_code: 422,
    message: "Unrecognized field: records",
  }],
  [
    'POST /topics/u/records:batch {"entries":[{"id":"1","value":{"type":"STRING","data":"a"}}]}',
    207,
    {
      successes: [{ id: "1", topic_name: "u", value: { type: "STRING", size: 1 } }],
      failures: [],
    },
  ],
];

const ACLS: readonly TestCase[] = [
  ["GET /acls", 200, { kind: "KafkaAclList", data: [] }],
  ["GET /acls?resource_type=topic&pattern_type=match&resource_name=t", 200, { data: [] }],
  ["GET /acls?resource_type=unknown", 400, 400],
  ["GET /acls?resource_type=tropic", 404],
  ["DELETE /acls", 400, 400],
  ["POST /acls", 422, 42206],
  ["POST /acls {}", 400],
  ["POST /acls:batch", 422, 42206],
  ["POST /acls:batch {}", 422, 42206],
  ['POST /acls:batch {"data":[]}', 204],
  ['POST /acls:batch {"data":[{"resource_type":"TOPIC"}]}', 400],
];

Deno.test("proxy v3: responses match Confluent REST Proxy", async () => {
  await using proxy = await ProxyNode.start({
    "auto.create.topics.enable": "false",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "takhin.http.auth": "none",
  });
  await runCases(proxy, RESOURCES, {}, proxy.cluster);
  await proxy.request("DELETE", `${proxy.cluster}/topics/t`);
  for (const topic of ["t", "u"]) await proxy.createTopic(topic, 2);
  for (const cases of [CONFIGS, GROUPS, RECORDS, ACLS]) {
    await runCases(proxy, cases, {}, proxy.cluster);
  }
});

Deno.test("proxy v3: consumer group responses match Confluent REST Proxy", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const type = "application/vnd.kafka.v2+json";
  const c = "/consumers/g/instances/c";
  await runCases(proxy, [
    ['POST /consumers/g {"name":"c","fetch.min.bytes":1,"consumer.request.timeout.ms":60000}', 200],
    [`POST ${c}/subscription {"topics":["t"]}`, 204],
  ], { type });
  const assigned = async () =>
    (await proxy.request("GET", `${c}/assignments`)).body.partitions.length;
  const deadline = new LoopDeadline("an assignment");
  for (; await assigned() === 0; deadline.check()) {
    await proxy.request("GET", `${c}/records?timeout=100`);
  }
  const offsets = [{ topic: "t", partition: 0, offset: 1 }];
  await proxy.request("POST", `${c}/offsets`, { type, body: { offsets } });
  const { data: [member] } =
    (await proxy.request("GET", `${proxy.cluster}/consumer-groups/g/consumers`)).body;
  const id = member.consumer_id;
  const topicPartition = { topic_name: "t", partition_id: 0 };
  await runCases(
    proxy,
    [
      ["GET ", 200, { kind: "KafkaConsumerGroupList", data: [{ consumer_group_id: "g" }] }],
      ["GET /g", 200, { is_simple: false, state: "STABLE", is_mixed_consumer_group: false }],
      ["GET /g/consumers", 200, { kind: "KafkaConsumerList", data: [{ instance_id: null }] }],
      [`GET /g/consumers/${id}`, 200, { kind: "KafkaConsumer", consumer_id: id }],
      ["GET /g/consumers/other", 404, 404],
      [`GET /g/consumers/${id}/assignments`, 200, { data: [topicPartition] }],
      [`GET /g/consumers/${id}/assignments/t/partitions/0`, 200, topicPartition],
      [`GET /g/consumers/${id}/assignments/t/partitions/1`, 404, 404],
      ["GET /g/lags", 200, {
        data: [{ ...topicPartition, consumer_id: id, current_offset: 2, lag: 0 }],
      }],
      ["GET /g/lags/t/partitions/0", 200, { ...topicPartition, log_end_offset: 0 }],
      ["GET /g/lags/t/partitions/1", 404, 404],
      ["GET /g/lag-summary", 200, { max_lag: 0, total_lag: 0, max_lag_consumer_id: id }],
    ],
    {},
    `${proxy.cluster}/consumer-groups`,
  );
  await proxy.request("DELETE", c, { type });
});
