/** A stopping broker must not respond to long polls immediately, because its consumers would then spin. */
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { ConnectionError } from "../../../peers/connection.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { fetchPartitions } from "../../support/wire_records.ts";
import { FOREVER_MS, ShareNode } from "../share/wire_member.ts";

Deno.test("shutdown: a long poll ends only when no further request is accepted", async () => {
  await using site = await ShareNode.start();
  const { node, topicId, services: { waitingFetches } } = site;
  const consumer = await node.connect();
  const member = await site.member("a");
  using local = node.broker.serviceHost.internalClient("test");
  const topics = [{ topic: "t", topicId, partitions: [{ partition: 0, fetchOffset: 0 }] }];
  const pollLocally = () =>
    local.sendToLeader("t", 0, Fetch, { maxWaitMs: FOREVER_MS, minBytes: 1, topics });
  await member.request({ maxWaitMs: 0 });
  const polls = Promise.all([
    fetchPartitions(consumer, [{ topic: "t" }], { maxWaitMs: FOREVER_MS }),
    member.request(),
    pollLocally(),
  ]);
  const waiting = () => waitingFetches.size + site.services.shareLeader.waiting.size;
  await waitUntil(() => waiting() === 3);

  // This is the last step that waits while the connections are open.
  const coordinators = node.broker["coordinators"];
  const close = coordinators.close.bind(coordinators);
  let stillWaiting = 0;
  coordinators.close = async () => {
    await close();
    stillWaiting = waiting();
  };
  await Promise.all([node.broker.close(), polls]);

  assertEquals(stillWaiting, 3);
  await assertRejects(pollLocally, ConnectionError, "shutting down");
});
