import { ConfigError } from "../../config/parse.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemRandom } from "../../lib/random.ts";
import { readTestText } from "../../lib/testing/testdata.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import { batchOf, produceBatch } from "../../tests/support/wire_records.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import { waitFor } from "../../lib/testing/wait.ts";

const MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule";
const JAAS_CONFIG = `${MODULE} required username="node" password="n" user_node="n" user_alice="a";`;

Deno.test("secured cluster: nodes authenticate to each other and are subject to authorization", async () => {
  const keys = await readTestText("tls/server.pem");
  const authority = await readTestText("tls/ca.crt");
  await using cluster = await TestCluster.start(3, () => ({
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_SSL",
    "inter.broker.listener.name": "PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config": JAAS_CONFIG,
    "listener.name.controller.plain.sasl.jaas.config": JAAS_CONFIG,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.key": keys,
    "ssl.keystore.certificate.chain": keys,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.certificates": authority,
    "ssl.endpoint.identification.algorithm": "",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:node",
  }));
  const as = async (user: string, password: string, id: number) => {
    const client = cluster.connect(cluster.nodes[id - 1]);
    await authenticateClient(client, { mechanism: "PLAIN", user, password }, systemRandom);
    return client;
  };
  const create = async (user: string, password: string, id: number, name: string) => {
    const { topics: [{ errorCode }] } = await (await as(user, password, id)).request(
      CreateTopics,
      7,
      { topics: [{ name, numPartitions: 1, replicationFactor: 3 }], timeoutMs: 10_000 },
    );
    return errorCode;
  };
  assertEquals(await Promise.all([1, 2, 3].map((id) => create("alice", "a", id, "t"))), [
    29,
    29,
    29,
  ]);
  assertEquals(await create("node", "n", 1, "t"), 0);
  const produce = async (id: number) => {
    const client = await as("node", "n", id);
    return await waitFor(async () => {
      const { errorCode } = await produceBatch(client, "t", batchOf(["a"]));
      // Retry, as clients do, until the metadata has reached this node.
      if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return errorCode;
    }, `node ${id} to know the topic`);
  };
  const codes = await Promise.all([1, 2, 3].map(produce));
  assertEquals(codes.filter((code) => code === 0).length, 1, String(codes));
});

Deno.test("secured cluster: SCRAM between controllers is rejected at startup", async () => {
  await assertRejects(
    () =>
      TestBroker.start({
        "node.id": "1",
        "process.roles": "broker,controller",
        "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:1",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": "1@127.0.0.1:1,2@127.0.0.1:2",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
        "sasl.mechanism.controller.protocol": "SCRAM-SHA-256",
      }),
    ConfigError,
    "use PLAIN, or SSL with client certificates",
  );
});
