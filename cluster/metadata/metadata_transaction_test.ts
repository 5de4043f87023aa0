import { assertEquals } from "../../lib/testing/assert.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { MetadataTransaction } from "./metadata_transaction.ts";

const BEGIN = metadataRecord("BeginTransactionRecord", 0, { name: "several batches" });
const END = metadataRecord("EndTransactionRecord", 0, {});
const ABORT = metadataRecord("AbortTransactionRecord", 0, {});

const feature = (featureLevel: number) =>
  metadataRecord("FeatureLevelRecord", 0, { name: "group.version", featureLevel });

const [A, B, C, D] = [1, 2, 3, 4].map(feature);

/** Returns the records released by each batch. */
function readyRecords(...batches: MetadataRecord[][]): MetadataRecord[][] {
  const transaction = new MetadataTransaction();
  return batches.map((batch) => transaction.consume(batch));
}

Deno.test("MetadataTransaction: records outside a transaction are released immediately", () => {
  assertEquals(readyRecords([A], [B, C]), [[A], [B, C]]);
});

Deno.test("MetadataTransaction: records in a transaction are released when it ends", () => {
  assertEquals(readyRecords([BEGIN, A, B, END]), [[A, B]]);
  assertEquals(readyRecords([BEGIN, A], [B], [END]), [[], [], [A, B]]);
});

Deno.test("MetadataTransaction: records in an aborted transaction are dropped", () => {
  assertEquals(readyRecords([BEGIN, A], [B, ABORT], [C]), [[], [], [C]]);
});

Deno.test("MetadataTransaction: records before and after a transaction are released with their batch", () => {
  assertEquals(readyRecords([A, BEGIN, B], [C, END, D]), [[A], [B, C, D]]);
});

Deno.test("MetadataTransaction: isOpen is true between the begin and the end or abort marker", () => {
  const transaction = new MetadataTransaction();
  const isOpen = (record: MetadataRecord) => {
    transaction.consume([record]);
    return transaction.isOpen;
  };
  assertEquals([A, BEGIN, B, END, BEGIN, ABORT].map(isOpen), [
    false,
    true,
    true,
    false,
    true,
    false,
  ]);
});
