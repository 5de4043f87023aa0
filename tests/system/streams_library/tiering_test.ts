import { TIERING, tieringOf } from "../../../client/admin/tiering.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { tierExisting } from "../../../sdk/streams/cluster/tiering.ts";
import { createInternalTopic } from "../../../sdk/streams/cluster/topics.ts";
import { ApplicationFixture } from "../../support/streams/application_fixture.ts";
import { TestBroker } from "../../support/test_broker.ts";

Deno.test("streams tiering: a changelog stays untiered if the broker responds with INVALID_CONFIG, as Apache Kafka does", async () => {
  await using node = await TestBroker.start();
  await using f = new ApplicationFixture({ bootstrapServers: node.broker.bootstrapServers });
  const topic = {
    name: "a-s-changelog",
    partitions: 1,
    isCompacted: true,
    isEncrypted: false,
    tiering: { [TIERING]: "true" },
  };
  await createInternalTopic(f.cluster, topic, undefined);
  assertEquals(await tierExisting(f.cluster, [topic]), []);
  assertEquals(await tieringOf(f.cluster, topic.name), null);
});
