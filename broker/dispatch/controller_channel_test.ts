import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { PeerUnreachableError } from "../../peers/peer_unreachable_error.ts";
import { withDefaults } from "../../protocol/codec/defaults.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { AllocateProducerIds } from "../../protocol/messages/67_allocate_producer_ids.ts";
import { AssignReplicasToDirs } from "../../protocol/messages/73_assign_replicas_to_dirs.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { ControllerChannel } from "./controller_channel.ts";

/** A node whose controllers return scripted responses. */
class TestNode {
  readonly clock = new ManualClock();
  leaderId = 1;
  /** The IDs of the nodes that received a request, in order. */
  readonly recipients: number[] = [];
  /** The response of each node; null if it is unreachable. */
  readonly responses = new Map<number, unknown>();
  readonly channel = new ControllerChannel({
    nodeId: 1,
    leader: () => ({ leaderId: this.leaderId, epoch: 1 }),
    controllers: { request: (to, api, body) => this.respond(to, api, body) },
    handleLocally: (api, body) => this.respond(1, api, body),
    clock: this.clock,
    requestTimeoutMs: 30_000,
  });

  private respond<Q extends Fields, S extends Fields>(
    id: number,
    api: Api<Q, S>,
    _body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    this.recipients.push(id);
    const response = this.responses.get(id);
    if (response === null) return Promise.reject(new PeerUnreachableError("connection lost"));
    return Promise.resolve(withDefaults(api.response, response as Draft<Message<S>>));
  }
}

const nextIteration = () => new Promise<void>(inNextIteration);

Deno.test("ControllerChannel: sends to the metadata log leader, whether local or remote", async () => {
  const node = new TestNode();
  node.responses.set(1, { producerIdStart: 1000 }).set(2, { producerIdStart: 2000 });
  assertEquals((await node.channel.request(AllocateProducerIds, {})).producerIdStart, 1000);
  node.leaderId = 2;
  assertEquals((await node.channel.request(AllocateProducerIds, {})).producerIdStart, 2000);
  assertEquals(node.recipients, [1, 2]);
});

Deno.test("ControllerChannel: retries with the new leader immediately after a failover", async () => {
  const notController = { errorCode: ErrorCode.NOT_CONTROLLER };
  const diskFailed = { errorCode: ErrorCode.KAFKA_STORAGE_ERROR };
  for (const former of [null, notController, diskFailed]) {
    const node = new TestNode();
    node.leaderId = 2;
    node.responses.set(2, former).set(3, { producerIdStart: 3000 });
    const pending = node.channel.request(AllocateProducerIds, {});
    await nextIteration();
    node.leaderId = -1;
    node.channel.handleLeaderChange();
    await nextIteration();
    node.leaderId = 3;
    node.channel.handleLeaderChange();
    assertEquals((await pending).producerIdStart, 3000);
    assertEquals(node.recipients, [2, 3]);
  }
});

Deno.test("ControllerChannel: retries if an API reports NOT_CONTROLLER per item", async () => {
  const node = new TestNode();
  node.responses.set(1, { topics: [{ name: "t", errorCode: ErrorCode.NOT_CONTROLLER }] });
  const pending = node.channel.request(CreateTopics, {});
  await nextIteration();
  node.responses.set(1, { topics: [{ name: "t", errorCode: ErrorCode.TOPIC_ALREADY_EXISTS }] });
  node.clock.advance(50);
  assertEquals((await pending).topics[0].errorCode, ErrorCode.TOPIC_ALREADY_EXISTS);
  assertEquals(node.recipients, [1, 1]);
});

Deno.test("ControllerChannel: returns a partition-level NOT_LEADER_OR_FOLLOWER without retrying", async () => {
  const node = new TestNode();
  const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }];
  node.responses.set(1, { directories: [{ topics: [{ partitions }] }] });
  const { directories } = await node.channel.request(AssignReplicasToDirs, {});
  const [{ errorCode }] = directories[0].topics[0].partitions;
  assertEquals([errorCode, node.recipients.length], [ErrorCode.NOT_LEADER_OR_FOLLOWER, 1]);
});

Deno.test("ControllerChannel: a request fails after the caller's timeout, or immediately on close", async () => {
  const node = new TestNode();
  node.leaderId = -1;
  const pending = node.channel.request(AllocateProducerIds, {}, 120);
  const rejected = assertRejects(
    () => pending,
    KafkaError,
    "no response from the controller within 120 ms",
  );
  for (const ms of [50, 50, 20]) {
    await nextIteration();
    node.clock.advance(ms);
  }
  await rejected;
  const last = assertRejects(
    () => node.channel.request(AllocateProducerIds, {}),
    KafkaError,
    "this node is shutting down",
  );
  await nextIteration();
  node.channel.close();
  await last;
  assertEquals(node.recipients, []);
});
