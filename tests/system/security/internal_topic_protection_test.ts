import { brokerResource, topicResource, writeConfigs } from "../../../client/admin/configs.ts";
import { createTopics } from "../../../client/admin/create_topic.ts";
import { createPartitions, deleteRecords, deleteTopics } from "../../../client/admin/topics.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { BrokerConfig } from "../../../config/broker_config.ts";
import { internalTopicNames, SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { TestBroker } from "../../support/test_broker.ts";

const KEY = "takhin.internal.topics.protect";

Deno.test("internal topics cannot be deleted, emptied or repartitioned until the protection is lifted", async () => {
  const configs = {
    "takhin.audit.topic": "audit",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
  };
  await using node = await TestBroker.start(configs);
  using cluster = new ClusterClient({ bootstrapServers: `127.0.0.1:${node.port}`, clientId: "t" });
  const names = internalTopicNames(new BrokerConfig(new Map(Object.entries(configs))));
  await createTopics(cluster, [...names, "_ordinary"].map((name) => ({ name })));

  for (const { name, error } of await deleteTopics(cluster, [...names, "_ordinary"])) {
    assertEquals(error?.errorName, name === "_ordinary" ? undefined : "POLICY_VIOLATION", name);
  }
  const topics = (await cluster.metadata(names)).topics
    .map(({ topicId }) => ({ name: null, topicId }));
  const { responses } = await cluster.request(DeleteTopics, { topics, timeoutMs: 30_000 });
  assertEquals(
    responses.map((each) => each.errorCode),
    names.map(() => ErrorCode.POLICY_VIOLATION),
  );
  for (const name of names) {
    await assertRejects(
      () => deleteRecords(cluster, name, [{ partition: 0, offset: 0 }]),
      KafkaError,
    );
  }
  for (const name of ["__consumer_offsets", "__transaction_state", SHARE_GROUP_STATE_TOPIC]) {
    await assertRejects(() => createPartitions(cluster, name, 2), KafkaError, KEY);
  }
  for (const key of ["retention.ms", "retention.bytes"]) {
    const limit = () => writeConfigs(cluster, topicResource(SHARE_GROUP_STATE_TOPIC), [[key, "1"]]);
    await assertRejects(limit, KafkaError, KEY);
  }

  await writeConfigs(cluster, brokerResource(), [[KEY, "false"]]);
  await until(
    async () => (await deleteTopics(cluster, ["_schemas"]))[0].error === null,
    "the deletion to be allowed",
  );
});
