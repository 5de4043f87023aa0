import { idOf } from "../../../cluster/testing/test_controller.ts";
import { AcknowledgeType } from "../../../coordinator/share/partition/acknowledgements.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { type ErrorName, errorName, KafkaError } from "../../../protocol/errors.ts";
import { throwing, TOPIC_ID } from "../../testing/leader_node.ts";
import { ack, KEY, ShareNode } from "../testing/share_node.ts";
import { acknowledge } from "./acknowledge.ts";
import { PartitionChecks } from "./request_checks.ts";
import { FINAL_EPOCH } from "./sessions.ts";

const { ACCEPT, RENEW } = AcknowledgeType;

type Entry = [batches: ReturnType<typeof ack>, index?: number, topicId?: string];

/** A session that holds the offsets 0 and 1 of t-0. */
async function holding() {
  const node = new ShareNode({ records: 2 });
  const source = await node.open();
  const session = node.shareLeader.sessions.open(KEY.groupId, "member", node.client)!;
  for (const offset of [0, 1]) assertEquals(node.acquire(source, session), offset);
  const send = async (entries: Entry[], { isRenewAck = false, shareSessionEpoch = 1 } = {}) => {
    const topics = entries.map((
      [acknowledgementBatches, partitionIndex = 0, topicId = TOPIC_ID],
    ) => ({ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }));
    const checks = new PartitionChecks("ShareAcknowledge", node.context());
    const results = await acknowledge(
      { topics, isRenewAck, shareSessionEpoch },
      session,
      checks,
      node.context(),
    );
    return results.map(({ errorCode }) => errorName(errorCode));
  };
  return { node, source, session, send, stats: node.shareLeader.environment.stats };
}

Deno.test("share acknowledge: the response and the counters wait for the state write", async () => {
  for (const error of [null, new KafkaError("COORDINATOR_NOT_AVAILABLE")]) {
    const { node, send, stats } = await holding();
    node.persister.holdCommits = true;
    const sent = send([[ack(0, ACCEPT)]]);
    assertEquals([await node.outcome(sent), stats.acknowledged[ACCEPT]], ["pending", 0]);
    node.persister.commit(error);
    assertEquals(await node.outcome(sent), [error?.errorName ?? "NONE"]);
    assertEquals(
      [stats.acknowledged[ACCEPT], stats.of("t").failedAcknowledgements],
      error ? [0, 1] : [1, 0],
    );
  }
});

Deno.test("share acknowledge: rejected acknowledgements and renewals store nothing", async () => {
  const { node, source, send, stats } = await holding();
  const cases: [Entry, ErrorName][] = [
    [[ack(0, RENEW)], "INVALID_REQUEST"],
    [[ack(0, 9), 5], "INVALID_REQUEST"],
    [[ack(0, 9), 0, idOf(9)], "UNKNOWN_TOPIC_ID"],
    [[ack(0, ACCEPT), 1], "UNKNOWN_TOPIC_OR_PARTITION"],
    [[ack(2, ACCEPT)], "INVALID_REQUEST"],
  ];
  node.isBusy = true;
  assertEquals(
    await node.outcome(send(cases.map(([entry]) => entry))),
    cases.map(([, error]) => error),
  );
  node.isBusy = false;
  assertEquals(await node.outcome(send([[ack(0, RENEW)]], { isRenewAck: true })), ["NONE"]);
  source.close();
  node.persister.holdCommits = true;
  await node.open();
  assertEquals(await node.outcome(send([[ack(0, ACCEPT)]])), ["INVALID_RECORD_STATE"]);
  assertEquals([node.persister.writes, stats.acknowledged[RENEW]], [[], 1]);
});

Deno.test("share acknowledge: a partition without acknowledgements is listed only if another has any", async () => {
  const { node, send } = await holding();
  assertEquals(await node.outcome(send([[[]], [[], 5]])), ["UNKNOWN_TOPIC_OR_PARTITION"]);
  assertEquals(await node.outcome(send([[ack(0, ACCEPT)], [[], 1]])), ["NONE", "NONE"]);
});

Deno.test("share acknowledge: the final epoch closes the session after all its acknowledgements", async () => {
  const { node, session, send } = await holding();
  await node.outcome(send([[ack(0, ACCEPT)]]));
  node.isBusy = true;
  const sent = send([...Array(8).fill([[], 1]), [ack(1, ACCEPT)]], {
    shareSessionEpoch: FINAL_EPOCH,
  });
  assertEquals(session.isClosed, false);
  assertEquals([await node.outcome(sent), session.isClosed], [Array(9).fill("NONE"), true]);
});

Deno.test("share acknowledge: an unexpected error fails the request", async () => {
  const { source, send } = await holding();
  source.loaded!.acknowledge = throwing(new RangeError("a bug"));
  await assertRejects(() => send([[ack(0, ACCEPT)]]), RangeError);
});
