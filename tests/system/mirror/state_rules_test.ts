/** The protection of a mirror's stored state, and its producer IDs, on running nodes. */
import { brokerResource, readConfigs, topicResource } from "../../../client/admin/configs.ts";
import type { RequestSender } from "../../../client/admin/requests.ts";
import {
  changeMirrorTopics,
  deleteMirrorSettings,
  readMirrorTopics,
} from "../../../client/mirror/state.ts";
import { Producer } from "../../../client/producer/producer.ts";
import {
  ProducerIdentities,
  ProducerIdentity,
} from "../../../client/producer/producer_identity.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { MIRROR_PRODUCER_ID_MIN } from "../../../cluster/image/mirror_topics.ts";
import { isMirrorKey } from "../../../config/mirror/keys.ts";
import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { CreatePartitions } from "../../../protocol/messages/37_create_partitions.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { readCommitted } from "../../support/committed_records.ts";
import { MirrorPair } from "../../support/mirror/mirror_pair.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";

const RECORD = { topic: "t", value: new Uint8Array([1]), timestamp: Date.now() };

Deno.test("mirror: changes require Alter and AlterConfigs on the cluster, or ClusterAction for a topic", async () => {
  await using broker = await SecuredBroker.start();
  const cluster = { type: "CLUSTER", name: "kafka-cluster" } as const;
  const permitted = async (user: string): Promise<boolean[]> => {
    const connection = await broker.as(user);
    const client: RequestSender = { request: (api, body) => connection.request(api, 1, body) };
    const [{ error }] = await changeMirrorTopics(client, [{
      topic: "t",
      revision: 0,
      action: { kind: "unseal" },
    }]);
    const errors = [error, await deleteMirrorSettings(client).catch((each) => each)];
    return errors.map((each) => each?.errorName !== "CLUSTER_AUTHORIZATION_FAILED");
  };
  await broker.allow({ operation: "ALL" }, { ...cluster, operation: "ALTER_CONFIGS" }, {
    ...cluster,
    operation: "ALTER",
    user: "bob",
  });
  assertEquals([await permitted("alice"), await permitted("bob")], [[false, false], [
    false,
    false,
  ]]);
  await broker.allow({ ...cluster, operation: "ALTER" }, {
    ...cluster,
    operation: "CLUSTER_ACTION",
    user: "bob",
  });
  assertEquals([await permitted("alice"), await permitted("bob")], [[true, true], [true, false]]);
});

Deno.test("mirror: a topic is guarded until promotion, and then accepts built-in producers with old IDs", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror, mirror: { client } } = pair;
  const identities = new ProducerIdentities(client);
  for (let i = 0; i < 6; i++) identities.release(await ProducerIdentity.create(client));
  const transactional = await TransactionalProducer.create(client, { transactionalId: "app" });
  await addTopic(source.client, "t");
  for (let i = 0; i < 10; i++) await produceRecords(source.client, "t", [RECORD]);
  await pair.startMirror();
  await pair.caughtUp();
  assert((await ProducerIdentity.create(client)).producerId >= MIRROR_PRODUCER_ID_MIN);
  const { results } = await client.request(CreatePartitions, {
    topics: [{ name: "t", count: 2, assignments: null }],
    timeoutMs: 30_000,
  });
  assertStringIncludes(results[0].errorMessage!, "Add them in the source cluster");

  await client.request(DeleteTopics, { topics: [{ name: "t" }], timeoutMs: 30_000 });
  await client.metadata(["t"], true);
  await pair.startMirror("--include=t");
  await pair.caughtUp();
  await mirror.succeed("mirror", "promote", "--topics=t", "--force");
  await mirror.succeed("mirror", "stop");
  assertEquals((await readMirrorTopics(client)).get("t")!.promotionOffsets, [10]);
  for (const resource of [topicResource("t"), brokerResource()]) {
    assertEquals((await readConfigs(client, resource)).filter(({ name }) => isMirrorKey(name)), []);
  }

  await assertRejects(() => transactional.send([RECORD]), Error, "Restart the producer");
  await transactional.abort();
  await transactional.send([RECORD]);
  await transactional.commit();
  const producer = new Producer(client, { topic: "t", identities });
  await producer.start();
  await producer.send(RECORD);
  await producer.flush();
  await waitUntil(
    async () => (await readCommitted(client, "t", 0, 0)).records.length === 12,
    "both new records",
  );
});
