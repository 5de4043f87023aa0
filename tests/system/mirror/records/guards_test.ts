/** How mirror partitions respond to clients in each state. */
import { assertEquals, assertThrows } from "../../../../lib/testing/assert.ts";
import { errorName, KafkaError } from "../../../../protocol/errors.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { OffsetForLeaderEpoch } from "../../../../protocol/messages/23_offset_for_leader_epoch.ts";
import { WriteTxnMarkers } from "../../../../protocol/messages/27_write_txn_markers.ts";
import { endTxnMarkerBatch } from "../../../../protocol/records/end_txn_marker.ts";
import { readCommitted } from "../../../support/committed_records.ts";
import { batchOf, produceBatch, RECORD_TIME_MS } from "../../../support/wire_records.ts";
import { type CopyFixture, copyTest, replicaOn, TOPIC } from "./fixture.ts";

const NEW_PRODUCER_ID = 2 ** 50;

function batchFrom(producerId: number, transactional = false): Uint8Array {
  return batchOf([`${producerId}`], {
    producerId,
    producerEpoch: 0,
    baseSequence: 0,
    transactional,
  });
}

async function produce(pair: CopyFixture, batch: Uint8Array): Promise<string> {
  return errorName((await produceBatch(await pair.wire(), TOPIC, batch)).errorCode);
}

/** Returns the number of offsets that an acknowledged abort marker took. */
async function abort(pair: CopyFixture, producerId: number): Promise<number> {
  const { logEndOffset } = pair.log;
  const topics = [{ name: TOPIC, partitionIndexes: [0] }];
  const { markers } = await (await pair.wire()).request(WriteTxnMarkers, 1, {
    markers: [{
      producerId,
      producerEpoch: 0,
      transactionResult: false,
      coordinatorEpoch: 0,
      topics,
    }],
  });
  assertEquals(markers[0].topics[0].partitions[0].errorCode, 0);
  return pair.log.logEndOffset - logEndOffset;
}

copyTest("only a promoted topic accepts records, markers and deletions", {
  mirror: { "transaction.partition.verification.enable": "false" },
}, async (pair) => {
  const assertReadOnly = async (): Promise<void> => {
    assertEquals(await produce(pair, batchOf(["x"])), "POLICY_VIOLATION");
    assertThrows(() => replicaOn(pair.leader)!.deleteRecords(1), KafkaError, "read-only");
    assertEquals([await abort(pair, 1), await abort(pair, NEW_PRODUCER_ID)], [0, 0]);
  };
  await pair.mirrorBatches(batchFrom(0), batchFrom(1, true));
  await assertReadOnly();
  await pair.change({ kind: "fail", reason: "test" });
  await pair.whileDown();
  await assertReadOnly();
  await pair.forcePromotion();
  assertEquals(await produce(pair, batchFrom(0)), "POLICY_VIOLATION");
  assertEquals(await produce(pair, batchOf(["x"])), "NONE");
  assertEquals(replicaOn(pair.leader)!.deleteRecords(1), 1);
  pair.log.appendAsLeader(batchFrom(NEW_PRODUCER_ID, true), pair.report!.leaderEpoch, "client");
  await pair.change({ kind: "roll-back" });
  assertEquals(await abort(pair, NEW_PRODUCER_ID), 1);
  await assertReadOnly();
});

copyTest(
  "a forced seal aborts only the open transactions, and the source stays watched",
  {},
  async (pair) => {
    const commit = { committed: true, coordinatorEpoch: 5, timestamp: RECORD_TIME_MS };
    await pair.mirrorBatches(
      batchFrom(1, true),
      batchFrom(2, true),
      endTxnMarkerBatch(commit, 1, 0),
    );
    assertEquals(pair.log.lastStableOffset, 1);
    await pair.forcePromotion();
    assertEquals([pair.report!.abortedTransactions, pair.log.lastStableOffset], [1, 4]);
    const { records } = await readCommitted(pair.client(), TOPIC, 0, 0);
    assertEquals(records.map(({ offset }) => offset), [0]);
    await pair.write(batchOf(["a", "b", "c"]));
    await pair.until(() => pair.report!.sourceEndOffset === 6);
    assertEquals(pair.log.logEndOffset, 4);
  },
);

copyTest(
  "no local producer's batch is dropped as a duplicate of the source's",
  {},
  async (pair) => {
    const request = { transactionalId: null, transactionTimeoutMs: 0 };
    const newId = async () => (await pair.client().request(InitProducerId, request)).producerId;
    // This also makes the broker cache a block of low IDs.
    const earlierId = await newId();
    await pair.mirrorBatches(...Array.from({ length: 10 }, (_, id) => batchFrom(id)));
    await pair.forcePromotion();
    assertEquals(await produce(pair, batchFrom(earlierId)), "POLICY_VIOLATION");
    assertEquals(await produce(pair, batchFrom(await newId())), "NONE");
    assertEquals(pair.log.logEndOffset, 11);
  },
);

copyTest("a source epoch ends at the promotion offset for consumers", {}, async (pair) => {
  const wire = await pair.wire();
  const ends = async (fetchOffset: number): Promise<number[]> => {
    const partitions = [{
      partition: 0,
      leaderEpoch: 7,
      lastFetchedEpoch: 7,
      fetchOffset,
      partitionMaxBytes: 1,
    }];
    const request = { replicaId: -1, topics: [{ topic: TOPIC, partitions }] };
    const { topics: [{ partitions: [end] }] } = await wire.request(
      OffsetForLeaderEpoch,
      4,
      request,
    );
    const { responses: [{ partitions: [data] }] } = await wire.request(Fetch, 12, request);
    assertEquals([end.leaderEpoch, data.errorCode], [7, 0]);
    return [end.endOffset, data.divergingEpoch.endOffset];
  };
  await pair.mirrorBatches(batchOf(["a", "b"]));
  assertEquals(await ends(1), [Number.MAX_SAFE_INTEGER, -1]);
  await pair.forcePromotion();
  await produce(pair, batchOf(["c", "d"]));
  assertEquals([await ends(2), await ends(3)], [[2, -1], [2, 2]]);
});
