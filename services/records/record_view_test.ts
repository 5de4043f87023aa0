import { parseMask } from "../../config/mask_fields.ts";
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { PathError } from "../../lib/text/json_path.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { Masks } from "./masks.ts";
import type { RecordJson } from "./record_json.ts";
import { RecordView, type RecordViewOptions } from "./record_view.ts";
import { storedBatches } from "../../client/consumer/stored_records.ts";

const encode = (text: string) => new TextEncoder().encode(text);

/** Concatenates batches as in a Fetch response. */
function fetched(...batches: Uint8Array[]) {
  let offset = 0;
  for (const bytes of batches) {
    const batch = new BatchView(bytes);
    batch.baseOffset = offset;
    offset = batch.nextOffset;
  }
  const bytes = new Uint8Array(batches.flatMap((each) => [...each]));
  return { bytes, highWatermark: offset, lastStableOffset: offset, logStartOffset: 0, aborted: [] };
}

function masksOf(...rules: string[]): Masks {
  return new Masks(rules.map(parseMask), "orders");
}

function show(input: Partial<RecordInput>, options: Partial<RecordViewOptions> = {}): RecordJson {
  const view = new RecordView({ topic: "orders", masks: masksOf(), ...options });
  const [{ records }] = storedBatches(fetched(buildBatch([{ timestamp: 1, ...input }])), 0);
  return view.render(3, records[0]) as RecordJson;
}

Deno.test("RecordView: renders the key, value, timestamp and headers in order", () => {
  const rendered = show({
    key: encode("c-17"),
    value: encode('{"id": 9007199254740993}'),
    headers: [[encode("a"), encode("1")], [encode("b"), null], [encode("a"), new Uint8Array([0])]],
    timestamp: 1_700_000_000_123,
  });
  assertEquals([rendered.topic, rendered.partition, rendered.offset], ["orders", 3, "0"]);
  assertEquals([rendered.timestamp, rendered.timestampType], ["1700000000123", "create"]);
  assertEquals([rendered.key?.encoding, rendered.key?.data, rendered.key?.size], [
    "text",
    "c-17",
    4,
  ]);
  assertEquals([rendered.value?.encoding, rendered.value?.data], [
    "json",
    '{"id": 9007199254740993}',
  ]);
  assertEquals(
    rendered.headers.map(({ name, value }) => [name, value?.encoding, value?.data]),
    [["a", "text", "1"], ["b", undefined, undefined], ["a", "hex", "00"]],
  );
  assertEquals([rendered.control, rendered.transaction, rendered.batch.producerId], [
    null,
    null,
    null,
  ]);
  assertEquals(show({ value: null }).value, null);
});

Deno.test("RecordView: binary data is rendered as hex unless another encoding is requested", () => {
  const value = new Uint8Array([0xff, 0x00, 0x41]);
  assertEquals(show({ value }).value?.data, "ff0041");
  assertEquals(show({ value }, { valueFormat: "base64" }).value?.data, "/wBB");
  assertEquals(show({ value: encode("{]") }).value?.encoding, "text");
});

Deno.test("RecordView: long values are truncated at a character boundary", () => {
  const { value } = show({ value: encode("aé€𝄞") }, { bytesMax: 8 });
  assertEquals([value?.data, value?.truncated, value?.size], ["aé€", true, 10]);
  const json = show({ value: encode(`{"a":"${"x".repeat(100)}"}`) }, { bytesMax: 10 }).value;
  assertEquals([json?.encoding, json?.data], ["json", '{"a":"xxxx']);
});

Deno.test("RecordView: fields are masked by name and by path in the topics that a rule matches", () => {
  const value = encode('{"id":9007199254740993,"card":{"no":7},"items":[{"email":"a@b"},{"x":1}]}');
  const mask = (...rules: string[]) => show({ value }, { masks: masksOf(...rules) }).value;
  assertEquals(mask("crm:email", "ord:id")?.masked, false);
  assertEquals(
    mask("orders:email", "ord*:$.card.no", "$.items.x")?.data,
    '{"id":9007199254740993,"card":{"no":"***"},"items":[{"email":"***"},{"x":"***"}]}',
  );
  const raw = show({ value }, { masks: masksOf("email"), valueFormat: "hex" }).value;
  assertEquals([raw?.encoding, raw?.masked], ["json", true]);
  assertThrows(() => parseMask("$.a["), PathError);
});

Deno.test("RecordView: data that cannot be inspected is masked entirely if a rule applies", () => {
  const masks = masksOf("email");
  for (const value of [encode('{"email":"a@b"'), new Uint8Array([0, 1, 2])]) {
    assertEquals(show({ value }, { masks }).value?.data, "***");
  }
  assertEquals(show({ value: encode("hello") }, { masks }).value?.data, "hello");
  const headers = [[encode("email"), encode("a@b")]] as const;
  assertEquals(show({ headers }, { masks }).headers[0].value?.data, "***");
});

Deno.test("RecordView: data with a schema is decoded to JSON", async () => {
  const value = new Uint8Array([0, 0, 0, 0, 7, 42]);
  const decoded = { json: '{"n":42}', id: 7, type: "AVRO", subject: "orders-value" };
  const decode = () => Promise.resolve(decoded);
  const rendered = await show({ value }, { decode });
  assertEquals([rendered.value?.encoding, rendered.value?.data], ["schema", '{"n":42}']);
  assertEquals(rendered.value?.schema, { id: 7, type: "AVRO", subject: "orders-value" });
  const masked = await show({ value }, { decode, masks: masksOf("n") });
  assertEquals([masked.value?.encoding, masked.value?.data], ["schema", '{"n":"***"}']);
});

Deno.test("storedBatches: reports each record's transaction outcome and each marker's type", () => {
  const write = (producerId: number) =>
    buildBatch([{ value: encode("x"), timestamp: 1 }], {
      transactional: true,
      producerId,
      producerEpoch: 0,
      baseSequence: 0,
    });
  const end = (committed: boolean, producerId: number) =>
    endTxnMarkerBatch({ committed, coordinatorEpoch: 0, timestamp: 2 }, producerId, 0);
  const all = fetched(write(1), write(2), end(false, 1), end(true, 2), write(1));
  const response = { ...all, lastStableOffset: 4, aborted: [{ producerId: 1, firstOffset: 0 }] };
  const records = [...storedBatches(response, 0)].flatMap(({ records }) => records);
  assertEquals(
    records.map(({ transaction, control }) => [transaction, control]),
    [
      ["aborted", null],
      ["committed", null],
      ["aborted", "ABORT"],
      ["committed", "COMMIT"],
      ["pending", null],
    ],
  );
});

Deno.test("storedBatches: reports an unreadable batch and continues with the next", () => {
  const large = buildBatch([{ value: new Uint8Array(17 * 1024 * 1024), timestamp: 1 }], {
    compression: Compression.GZIP,
  });
  const small = buildBatch([{ value: encode("x"), timestamp: 1 }]);
  const [first, second] = storedBatches(fetched(large, small), 0);
  assert(first.unreadable?.reason.includes("16777216"), first.unreadable?.reason);
  assertEquals([first.unreadable?.offset, second.records.length], [0, 1]);
});
