/** A share group with a dead-letter topic on three nodes with SASL and ACLs. */
import { DEAD_LETTER_COPY, DEAD_LETTER_TOPIC } from "../../../config/dead_letter_configs.ts";
import { GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import { WriteShareGroupState } from "../../../protocol/messages/85_write_share_group_state.ts";
import { authenticateClient } from "../../../security/sasl/client_authentication.ts";
import { type AclDraft, createAcl } from "../../../security/testing/acls.ts";
import type { Configs } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { batchOf, fetchPartitions, produceBatch } from "../../support/wire_records.ts";
import { CONSENT, readLetters, setConfigs } from "./dead_letter_support.ts";
import { ACCEPT, REJECT, WireMember } from "./wire_member.ts";

const USERS = ["admin", "broker", "alice"].map((name) => `user_${name}="${name}"`).join(" ");
const loginAs = (user: string) =>
  "org.apache.kafka.common.security.plain.PlainLoginModule required " +
  `username="${user}" password="${user}" ${USERS};`;

/** Brokers connect to each other as a user that has only the ACLs that the test grants. */
const SECURED: Configs = {
  "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
  "inter.broker.listener.name": "PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN",
  "sasl.mechanism.inter.broker.protocol": "PLAIN",
  "sasl.mechanism.controller.protocol": "PLAIN",
  "listener.name.plaintext.plain.sasl.jaas.config": loginAs("broker"),
  "listener.name.controller.plain.sasl.jaas.config": loginAs("admin"),
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:admin",
  "group.share.assignment.interval.ms": "0",
};

const GROUP_CONFIGS: Configs = {
  [DEAD_LETTER_TOPIC]: "dlq.t",
  [DEAD_LETTER_COPY]: "true",
  "share.auto.offset.reset": "earliest",
};

async function connectAs(cluster: TestCluster, user: string, id: number): Promise<WireClient> {
  const client = cluster.connect(cluster.nodes[id - 1]);
  await authenticateClient(client, { mechanism: "PLAIN", user, password: user }, systemRandom);
  return client;
}

async function allow(admin: WireClient, ...drafts: AclDraft[]): Promise<void> {
  const creations = drafts.map((draft) => {
    const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", draft);
    return { ...acl, resourcePatternType };
  });
  const { results } = await admin.request(CreateAcls, 3, { creations });
  assertEquals(results.filter(({ errorCode }) => errorCode !== ErrorCode.NONE), []);
}

async function createOn(
  admin: WireClient,
  name: string,
  brokerIds: number[],
  values: Configs = {},
) {
  const configs = Object.entries(values).map(([name, value]) => ({ name, value }));
  const assignments = [{ partitionIndex: 0, brokerIds }];
  const { topics: [{ errorMessage, topicId }] } = await admin.request(CreateTopics, 7, {
    topics: [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }],
    timeoutMs: 10_000,
  });
  assertEquals(errorMessage, null);
  return topicId;
}

Deno.test("share groups: state and dead letters reach other brokers of a secured cluster only with ACLs", async () => {
  await using cluster = await TestCluster.start(3, () => SECURED);
  const services = cluster.nodes.map(({ broker }) => broker!["services"]);
  const admin = await connectAs(cluster, "admin", 1);
  await waitUntil(() =>
    services[0].image.brokers.values().filter(({ fenced }) => !fenced).toArray().length === 3
  );
  await allow(
    admin,
    { user: "broker", type: "CLUSTER", name: "kafka-cluster", operation: "CLUSTER_ACTION" },
    { type: "GROUP", name: "g" },
    { type: "TOPIC", name: "t" },
  );
  assertEquals(await setConfigs(admin, "group", "g", GROUP_CONFIGS), null);
  // Node 1 leads the source and coordinates the group, so everything else is remote.
  await createOn(admin, GROUP_METADATA_TOPIC, [1, 2, 3]);
  await createOn(admin, SHARE_GROUP_STATE_TOPIC, [2, 3, 1]);
  await createOn(admin, "dlq.t", [3, 1, 2], CONSENT);
  const topicId = await createOn(admin, "t", [1, 2, 3]);
  await waitUntil(() => services.every(({ image }) => image.topicsByName.has("t")));
  await waitUntil(() => services[0].replicas.find("t", 0)?.isLeader === true);
  assertEquals((await produceBatch(admin, "t", batchOf(["good", "poison"]))).errorCode, 0);

  const alice = await connectAs(cluster, "alice", 1);
  const join = { groupId: "g", memberId: "a", memberEpoch: 0, subscribedTopicNames: ["t"] };
  await waitUntil(async () =>
    (await alice.request(ShareGroupHeartbeat, 1, join)).assignment?.topicPartitions.length === 1
  );
  const member = new WireMember(alice, topicId, "a");
  assertEquals(await member.ranges(), ["0-1#1"]);
  assertEquals(await member.acknowledge([[0, 1, ACCEPT, REJECT]]), "NONE");
  const { error } = await waitFor(() => services[0].deadLetters.failures.list()[0]);
  assertMatch(error, /dlq\.t-0: .*authoriz/i);
  await allow(admin, { user: "broker", name: "dlq.t", operation: "WRITE" });
  const reader = await connectAs(cluster, "admin", 3);
  const letter = await waitFor(async () => (await readLetters(reader, "dlq.t"))[0]);
  assertEquals([letter.value, letter.offset], ["poison", "1"]);

  const [fetched] = await fetchPartitions(await connectAs(cluster, "alice", 3), [
    { topic: "dlq.t", partition: 0 },
  ]);
  assertEquals(fetched.errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  assertMatch((await setConfigs(alice, "group", "g", GROUP_CONFIGS))!, /authorization/i);
  const topics = [{ topicId, partitions: [{ partition: 0, startOffset: 100 }] }];
  const { results } = await (await connectAs(cluster, "alice", 2))
    .request(WriteShareGroupState, 1, { groupId: "g", topics });
  assertEquals(results[0].partitions[0].errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
});
