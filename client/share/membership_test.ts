import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { type ClusterClient, ConnectionError } from "../cluster.ts";
import { ShareMembership } from "./membership.ts";

Deno.test("ShareMembership learns of an assignment that a late heartbeat received", async () => {
  let partitions = [0];
  let requests = 0;
  const cluster = {
    sendToCoordinator(_groupId: string, _api: unknown, request: { subscribedTopicNames: unknown }) {
      if (++requests === 2) return Promise.reject(new ConnectionError("the connection is closed"));
      const topicPartitions = [{ topicId: "id", partitions }];
      const assignment = request.subscribedTopicNames && { topicPartitions };
      return Promise.resolve({ errorCode: 0, memberEpoch: 1, heartbeatIntervalMs: 1, assignment });
    },
  } as unknown as ClusterClient;
  const membership = new ShareMembership({ cluster, groupId: "g", memberId: "m", topics: ["a"] });
  await membership.heartbeat();
  await assertRejects(() => membership.heartbeat(), ConnectionError);
  await membership.heartbeat();
  partitions = [0, 1];
  await membership.heartbeat();
  const { assignment } = membership;
  assertEquals(assignment, [{ topicId: "id", partitions }]);
  await membership.heartbeat();
  assert(membership.assignment === assignment, "a repeated assignment must keep its identity");
});
