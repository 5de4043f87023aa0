/** Nodes that share a listener with clients replicate while the clients are at a connection limit. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { SaslHandshake } from "../../../protocol/messages/17_sasl_handshake.ts";
import { SaslAuthenticate } from "../../../protocol/messages/36_sasl_authenticate.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { createTopic } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";

const SASL = {
  "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  "inter.broker.listener.name": "PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN",
  "sasl.mechanism.inter.broker.protocol": "PLAIN",
  "listener.name.plaintext.plain.sasl.jaas.config":
    "org.apache.kafka.common.security.plain.PlainLoginModule required " +
    'username="node" password="secret" user_node="secret";',
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:node;User:ANONYMOUS",
};

for (const hasSasl of [false, true]) {
  Deno.test(`followers connect to a leader at max.connections, ${hasSasl ? "with" : "without"} SASL`, async () => {
    const configs = { "max.connections": "1", ...hasSasl && SASL };
    await using cluster = await TestCluster.start(3, () => configs);
    const connect = async () => {
      const client = cluster.connect(cluster.nodes[0]);
      if (hasSasl) {
        await client.request(SaslHandshake, 1, { mechanism: "PLAIN" });
        const authBytes = new TextEncoder().encode("\0node\0secret");
        await client.request(SaslAuthenticate, 1, { authBytes });
      }
      await client.send(ApiVersions, 0, {});
      return await client.isClosed() ? null : client;
    };
    let client = await connect();
    // A node's connection occupies the slot until its first request.
    await waitUntil(async () => (client ??= await connect()) !== null, "a free slot");
    assert(client !== null);
    await createTopic(client, "t", {
      replicas: [[1, 2, 3]],
      configs: { "min.insync.replicas": "3" },
    });
    await waitUntil(
      async () => (await produceBatch(client!, "t", batchOf(["a"]))).errorCode === ErrorCode.NONE,
      "a write to all replicas",
    );
    assertEquals(await connect(), null);
  });
}
