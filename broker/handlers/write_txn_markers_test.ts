import { requestOf } from "../../cluster/testing/test_controller.ts";
import type {
  AddressedMarker,
  WriteMarker,
} from "../../coordinator/transaction/transaction_markers.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { WriteTxnMarkers } from "../../protocol/messages/27_write_txn_markers.ts";
import { callHandler, contextWith } from "../testing/call_handler.ts";
import { writeTxnMarkers } from "./27_write_txn_markers.ts";

const EPOCHS = { producerEpoch: 3, coordinatorEpoch: 4, transactionVersion: 2 };
const topic = (name: string, ...partitionIndexes: number[]) => ({ name, partitionIndexes });
const MARKERS = [
  { ...EPOCHS, producerId: 7, transactionResult: true, topics: [topic("a", 0, 1), topic("a", 1)] },
  { ...EPOCHS, producerId: 8, transactionResult: true, topics: [topic("a")] },
  { ...EPOCHS, producerId: 7, transactionResult: false, topics: [topic("b", 2)] },
];

async function expectCodes(writeMarker: WriteMarker, codes: readonly number[]): Promise<void> {
  const context = contextWith({ writeMarker });
  const response = await callHandler(WriteTxnMarkers, writeTxnMarkers, context, {
    markers: MARKERS,
  });
  const [a0, a1, b2] = codes.map((errorCode, partitionIndex) => ({ partitionIndex, errorCode }));
  const topics = [{ name: "a", partitions: [a0, a1] }, { name: "b", partitions: [b2] }];
  assertEquals(
    response,
    requestOf(WriteTxnMarkers.response, { markers: [{ producerId: 7, topics }] }),
  );
}

Deno.test("WriteTxnMarkers: writes a marker once per partition, and groups the results by producer", async () => {
  const codes = [
    ErrorCode.NONE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.INVALID_PRODUCER_EPOCH,
  ];
  const written: AddressedMarker[] = [];
  await expectCodes((marker) => {
    written.push(marker);
    return Promise.resolve(
      [...marker.partitions].flatMap(([topic, indexes]) =>
        [...indexes].map((partition) => ({ topic, partition, errorCode: codes[partition] }))
      ),
    );
  }, codes);
  assertEquals(written, [
    { ...EPOCHS, producerId: 7, committed: true, partitions: new Map([["a", new Set([0, 1])]]) },
    { ...EPOCHS, producerId: 8, committed: true, partitions: new Map() },
    { ...EPOCHS, producerId: 7, committed: false, partitions: new Map([["b", new Set([2])]]) },
  ]);
});

Deno.test("WriteTxnMarkers: the error of a failed request applies to each partition", async () => {
  const error = new KafkaError("REQUEST_TIMED_OUT");
  await expectCodes(() => Promise.reject(error), Array(3).fill(error.code));
});
