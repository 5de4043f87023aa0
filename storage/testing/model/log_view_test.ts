import { assertEquals } from "../../../lib/testing/assert.ts";
import { retainedFrom } from "./log_view.ts";

Deno.test("retainedFrom(): an empty closed segment expires even if the active one is empty too", () => {
  // A power failure leaves these segments if no record was fsynced.
  const empty = { size: 0, batches: [], isPartlyHidden: false };
  const segments = [
    { ...empty, baseOffset: 0, endOffset: 8 },
    { ...empty, baseOffset: 8, endOffset: 8 },
  ];
  const view = { segments, batches: [], records: [] };
  const rules = { delete: true, retentionMs: 10, retentionBytes: -1, highWatermark: 8, nowMs: 100 };
  assertEquals(retainedFrom(view, 0, rules), 8);
  assertEquals(retainedFrom(view, 0, { ...rules, highWatermark: 7 }), 0);
  assertEquals(retainedFrom(view, 0, { ...rules, retentionMs: -1 }), 0);
});
