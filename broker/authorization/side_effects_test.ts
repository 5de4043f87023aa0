/** A request has no effect before it is authorized. */
import { Controller } from "../../cluster/controller/controller.ts";
import { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic, describeTopics } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";

const { NONE, TOPIC_AUTHORIZATION_FAILED, FETCH_SESSION_ID_NOT_FOUND } = ErrorCode;

function fetch(
  client: WireClient,
  { replicaId = -1, sessionId = 0, sessionEpoch = 0, partitions = 1 } = {},
) {
  const topics = [{
    topic: "t",
    partitions: Array.from({ length: partitions }, (_, partition) => ({ partition })),
  }];
  return client.request(Fetch, 12, { replicaId, sessionId, sessionEpoch, maxBytes: 1000, topics });
}

Deno.test("replica fetch: a client without CLUSTER_ACTION does not count as a live follower", async () => {
  await using secured = await SecuredBroker.start();
  await createTopic(secured.admin, "t");
  await secured.allow({ name: "t" });
  const alive: number[] = [];
  using cleanup = new DisposableStack();
  cleanup.defer(
    patchMethod(ReplicaManager, "onFollowerFetch", () => (id) => void alive.push(id))(),
  );
  const denied = await fetch(await secured.as("alice"), { replicaId: 2 });
  assertEquals(denied.responses[0].partitions[0].errorCode, TOPIC_AUTHORIZATION_FAILED);
  await fetch(secured.admin, { replicaId: 3 });
  assertEquals(alive, [3]);
  assertEquals(denied.sessionId, 0);
});

Deno.test("fetch session: is not created for a client that may read no partition", async () => {
  await using secured = await SecuredBroker.start();
  await createTopic(secured.admin, "t");
  assertEquals((await fetch(await secured.as("alice"))).sessionId, 0);
});

Deno.test("fetch session: another principal can neither use nor close it", async () => {
  await using secured = await SecuredBroker.start();
  await createTopic(secured.admin, "t");
  const { sessionId } = await fetch(secured.admin);
  const alice = await secured.as("alice");
  assertEquals(
    (await fetch(alice, { sessionId, sessionEpoch: 1 })).errorCode,
    FETCH_SESSION_ID_NOT_FOUND,
  );
  await fetch(alice, { sessionId, sessionEpoch: -1 });
  assertEquals((await fetch(secured.admin, { sessionId, sessionEpoch: 1 })).errorCode, NONE);
});

Deno.test("fetch session: is dropped when it holds too many unknown partitions", async () => {
  await using secured = await SecuredBroker.start();
  const { admin } = secured;
  await createTopic(admin, "t");
  const { sessionId } = await fetch(admin);
  assert(sessionId !== 0);
  const grown = await fetch(admin, { sessionId, sessionEpoch: 1, partitions: 1002 });
  assertEquals(grown.errorCode, FETCH_SESSION_ID_NOT_FOUND);
  const full = await fetch(admin, { partitions: 1002 });
  assertEquals([full.sessionId, full.responses[0].partitions.length], [0, 1002]);
});

Deno.test("DeleteTopics: a topic that is created while the request waits needs DELETE too", async () => {
  await using secured = await SecuredBroker.start();
  await secured.allow({ name: "t", operation: "DESCRIBE" });
  const alice = await secured.as("alice");
  const undo = patchMethod(Controller, "submit", (original) =>
    async function (...args) {
      undo();
      await createTopic(secured.admin, "t");
      return Reflect.apply(original, this, args);
    })();
  const { responses } = await alice.request(DeleteTopics, 6, {
    topics: [{ name: "t" }],
    timeoutMs: 10_000,
  });
  assertEquals(responses[0].errorCode, TOPIC_AUTHORIZATION_FAILED);
  assertEquals((await describeTopics(secured.admin, "t"))[0].errorCode, NONE);
});
