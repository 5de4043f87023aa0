import { assertEquals } from "../../../lib/testing/assert.ts";
import { describeInherited } from "../../../client/admin/derived_topics.ts";
import { TIERING } from "../../../protocol/derived_topic.ts";
import { updateExisting } from "../../../sdk/streams/cluster/inheritance.ts";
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
    sources: [{ name: "in", overrides: { [TIERING]: "true" } }],
  };
  await createInternalTopic(f.cluster, topic, undefined);
  assertEquals(await updateExisting(f.cluster, "state", topic.sources, topic.name), []);
  assertEquals((await describeInherited(f.cluster, topic.name)).overrides, {
    "takhin.mask.sources": "in",
  });
});
