/** Dead letters are authorized for the principal that configured them. */
import {
  DEAD_LETTER_AUTO_CREATE,
  DEAD_LETTER_COPY,
  DEAD_LETTER_TOPIC,
} from "../../../config/dead_letter_configs.ts";
import { assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { AlterConfigs } from "../../../protocol/messages/33_alter_configs.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import { SECURED, SecuredBroker } from "../../support/secured_broker.ts";
import { type Configs, createTopic } from "../../support/test_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { CONSENT, readLetters, RESOURCE, setConfigs } from "./dead_letter_support.ts";
import "../../../broker/dispatch/preload_handlers.ts";

const COPYING = { [DEAD_LETTER_TOPIC]: "dlq.t", [DEAD_LETTER_COPY]: "true" };
const FORGED = { "takhin.deadletterqueue.owner": "User:admin 127.0.0.1 external" };
const LEGACY_REQUEST = {
  resources: [{
    resourceType: RESOURCE.group,
    resourceName: "g",
    configs: Object.entries(COPYING).map(([name, value]) => ({ name, value })),
  }],
};
const WRITE = { name: "dlq.t", operation: "WRITE" } as const;
const READ = { name: "t", operation: "READ" } as const;

async function setUp(secured: SecuredBroker, configs: Configs = {}) {
  const topicId = await createTopic(secured.admin, "t", { configs });
  await produceBatch(secured.admin, "t", batchOf(["job"]));
  await secured.allow({ type: "GROUP", name: "g", operation: "ALTER_CONFIGS" });
  const range = { firstOffset: 0, lastOffset: 0, deliveryCount: 1, cause: "rejected" } as const;
  const { deadLetters } = secured.node.broker["services"];
  const write = () =>
    deadLetters.write({ groupId: "g", topicId, partition: 0 }, range, new AbortController().signal);
  const values = async () => (await readLetters(secured.admin, "dlq.t")).map(({ value }) => value);
  return { alice: await secured.as("alice"), write, values };
}

Deno.test("dead letter ACLs: setting the configs requires Write on the topic and Read on the group's topics", async () => {
  await using secured = await SecuredBroker.start();
  const { alice } = await setUp(secured);
  assertMatch(String(await setConfigs(alice, "group", "g", COPYING)), /WRITE permission/);
  const { responses } = await alice.request(AlterConfigs, 2, LEGACY_REQUEST);
  assertMatch(String(responses[0].errorMessage), /WRITE permission/);
  await secured.allow(WRITE);
  await secured.admin.request(FindCoordinator, 3, { key: "g" });
  const join = { groupId: "g", memberId: "a", memberEpoch: 0, subscribedTopicNames: ["t"] };
  await waitUntil(async () =>
    (await secured.admin.request(ShareGroupHeartbeat, 1, join)).errorCode === 0
  );
  await setConfigs(secured.admin, "group", "g", { [DEAD_LETTER_TOPIC]: "dlq.t" });
  for (const configs of [COPYING, { [DEAD_LETTER_COPY]: "true" }, FORGED]) {
    assertMatch(String(await setConfigs(alice, "group", "g", configs)), /READ permission/);
  }
  await secured.allow(READ);
  assertEquals(await setConfigs(alice, "group", "g", COPYING), null);
});

Deno.test("dead letter ACLs: a write fails while the owner lacks Read, Create or Write", async () => {
  await using secured = await SecuredBroker.start({ [DEAD_LETTER_AUTO_CREATE]: "true" });
  const { alice, write, values } = await setUp(secured);
  await secured.allow(WRITE);
  assertEquals(await setConfigs(alice, "group", "g", COPYING), null);
  await setConfigs(alice, "group", "g", FORGED);
  await assertRejects(write, Error, "lacks READ");
  await secured.allow(READ);
  await assertRejects(write, Error, "lacks CREATE");
  await secured.allow({ ...WRITE, operation: "CREATE" });
  await write();
  await secured.allow({ ...WRITE, permission: "DENY" });
  await assertRejects(write, Error, "lacks WRITE");
  await setConfigs(secured.admin, "group", "g", COPYING);
  await write();
  assertEquals(await values(), ["job", "job"]);
});

Deno.test("dead letter ACLs: a removed owner's writes fail, and configs without an owner keep working", async () => {
  await using secured = await SecuredBroker.start();
  const { alice, write, values } = await setUp(secured);
  await createTopic(secured.admin, "dlq.t", { configs: CONSENT });
  await secured.allow(READ, WRITE);
  await setConfigs(alice, "group", "g", COPYING);
  const { serviceHost } = secured.node.broker;
  const key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
  const users = { [key]: SECURED[key].replace("user_alice", "user_carol") };
  assertEquals(await setConfigs(secured.admin, "broker", String(serviceHost.nodeId), users), null);
  await assertRejects(write, Error, "was removed");
  using node = serviceHost.internalClient("test");
  await node.request(AlterConfigs, LEGACY_REQUEST);
  await write();
  assertEquals(await values(), ["job"]);
});

Deno.test("dead letter ACLs: an encrypted job waits until the owner may encrypt the dead-letter topic", async () => {
  await using secured = await SecuredBroker.start({
    "takhin.encryption.keys": `a=${new Uint8Array(32).toBase64()}`,
  });
  const { alice, write, values } = await setUp(secured, { "takhin.encryption": "true" });
  await createTopic(secured.admin, "dlq.t", { configs: CONSENT });
  await secured.allow(READ, WRITE);
  await setConfigs(alice, "group", "g", COPYING);
  await assertRejects(write, Error, "set takhin.encryption=true");
  await secured.allow({ ...WRITE, operation: "ALTER_CONFIGS" });
  await write();
  assertEquals(await values(), ["job"]);
});
