import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { inLaterTurn } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { PeerGoneError } from "../../peers/peer_gone.ts";
import { completed } from "../../protocol/codec/complete.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { AllocateProducerIds } from "../../protocol/messages/67_allocate_producer_ids.ts";
import { AssignReplicasToDirs } from "../../protocol/messages/73_assign_replicas_to_dirs.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { ControllerChannel } from "./controller_channel.ts";

/** A node whose controllers answer as the test says. */
class TestNode {
  readonly clock = new ManualClock();
  leaderId = 1;
  /** Who was asked. */
  readonly asked: number[] = [];
  /** What each node answers; null where it cannot be reached. */
  readonly answers = new Map<number, unknown>();
  readonly channel = new ControllerChannel({
    nodeId: 1,
    leader: () => ({ leaderId: this.leaderId, epoch: 1 }),
    controllers: { ask: (to, api, body) => this.answer(to, api, body) },
    answerHere: (api, body) => this.answer(1, api, body),
    clock: this.clock,
  });

  private answer<Q extends Fields, S extends Fields>(
    id: number,
    api: Api<Q, S>,
    _body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    this.asked.push(id);
    const answer = this.answers.get(id);
    if (answer === null) return Promise.reject(new PeerGoneError("it is gone"));
    return Promise.resolve(completed(api.response, answer as Draft<Message<S>>));
  }
}

const turn = () => new Promise<void>(inLaterTurn);

Deno.test("controller channel: it asks the leader of the metadata log, be it this node or another", async () => {
  const node = new TestNode();
  node.answers.set(1, { producerIdStart: 1000 }).set(2, { producerIdStart: 2000 });
  assertEquals((await node.channel.ask(AllocateProducerIds, {})).producerIdStart, 1000);
  node.leaderId = 2;
  assertEquals((await node.channel.ask(AllocateProducerIds, {})).producerIdStart, 2000);
  assertEquals(node.asked, [1, 2]);
});

Deno.test("controller channel: who does not lead any more is not believed; its successor is asked at once", async () => {
  const notController = { errorCode: ErrorCode.NOT_CONTROLLER };
  const diskFailed = { errorCode: ErrorCode.KAFKA_STORAGE_ERROR };
  for (const former of [null, notController, diskFailed]) {
    const node = new TestNode();
    node.leaderId = 2;
    node.answers.set(2, former).set(3, { producerIdStart: 3000 });
    const asked = node.channel.ask(AllocateProducerIds, {});
    await turn();
    node.leaderId = -1;
    node.channel.handleLeaderChange();
    await turn();
    node.leaderId = 3;
    node.channel.handleLeaderChange();
    assertEquals((await asked).producerIdStart, 3000);
    assertEquals(node.asked, [2, 3]);
  }
});

Deno.test("controller channel: an API without an error of its own tells it for each item", async () => {
  const node = new TestNode();
  node.answers.set(1, { topics: [{ name: "t", errorCode: ErrorCode.NOT_CONTROLLER }] });
  const asked = node.channel.ask(CreateTopics, {});
  await turn();
  node.answers.set(1, { topics: [{ name: "t", errorCode: ErrorCode.TOPIC_ALREADY_EXISTS }] });
  node.clock.advance(50);
  assertEquals((await asked).topics[0].errorCode, ErrorCode.TOPIC_ALREADY_EXISTS);
  assertEquals(node.asked, [1, 1]);
});

Deno.test("controller channel: what only looks like a lost lead is an answer", async () => {
  const node = new TestNode();
  const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }];
  node.answers.set(1, { directories: [{ topics: [{ partitions }] }] });
  const { directories } = await node.channel.ask(AssignReplicasToDirs, {});
  const [{ errorCode }] = directories[0].topics[0].partitions;
  assertEquals([errorCode, node.asked.length], [ErrorCode.NOT_LEADER_OR_FOLLOWER, 1]);
});

Deno.test("controller channel: the asker says how long it waits, and a node that stops does not wait", async () => {
  const node = new TestNode();
  node.leaderId = -1;
  const asked = node.channel.ask(AllocateProducerIds, {}, 120);
  const refused = assertRejects(() => asked, KafkaError, "no controller answers within 120 ms");
  for (const ms of [50, 50, 20]) {
    await turn();
    node.clock.advance(ms);
  }
  await refused;
  const last = assertRejects(
    () => node.channel.ask(AllocateProducerIds, {}),
    KafkaError,
    "this node stops",
  );
  await turn();
  node.channel.close();
  await last;
  assertEquals(node.asked, []);
});
