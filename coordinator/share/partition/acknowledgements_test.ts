import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { DeliveryState } from "../persister.ts";
import { AcknowledgeType, checkAcknowledgements, isWellFormed } from "./acknowledgements.ts";
import { Run } from "./runs.ts";

const { GAP, ACCEPT, REJECT, RENEW } = AcknowledgeType;
const OWNER = { memberId: "a" };

const batch = (firstOffset: number, lastOffset: number, ...acknowledgeTypes: number[]) => ({
  firstOffset,
  lastOffset,
  acknowledgeTypes,
});

const held = (first: number, last: number, fields: Partial<Run> = {}) =>
  Object.assign(new Run(first, last, DeliveryState.ACQUIRED, 1, null), { owner: OWNER }, fields);

Deno.test("isWellFormed() accepts the known types, and a renewal only if the request announces it", () => {
  const accepted = (mayRenew: boolean) =>
    [-1, 0, 1, 2, 3, 4, 5].filter((type) => isWellFormed([batch(0, 0, type)], mayRenew));
  assertEquals([accepted(false), accepted(true)], [[0, 1, 2, 3], [0, 1, 2, 3, RENEW]]);
});

Deno.test("acknowledgements: two batches that share an offset are well-formed, but are rejected", () => {
  const batches = [batch(0, 1, ACCEPT), batch(1, 2, REJECT)];
  assertEquals(isWellFormed(batches, false), true);
  assertThrows(
    () => checkAcknowledgements([held(0, 2)], 0, OWNER, batches, true),
    KafkaError,
    "offset is not acquired",
  );
});

Deno.test("acknowledgements: offsets below the start offset are ignored, and equal types are joined", () => {
  const batches = [batch(0, 1, REJECT), batch(2, 6, REJECT, ACCEPT, ACCEPT, GAP, REJECT)];
  const ranges = checkAcknowledgements([held(3, 6)], 3, OWNER, batches, true);
  assertEquals(ranges.map(({ firstOffset, lastOffset, type }) => [firstOffset, lastOffset, type]), [
    [3, 4, ACCEPT],
    [5, 5, GAP],
    [6, 6, REJECT],
  ]);
});

Deno.test("acknowledgements: the member must hold every offset, up to the last one", () => {
  const cases: [Partial<Run>, string][] = [
    [{ owner: null }, "batch is not in the acquired state"],
    [{ owner: null, batch: { size: 2, isSplit: true } }, "offset is not acquired"],
    [{ pendingState: DeliveryState.ACKNOWLEDGED }, "batch is not in the acquired state"],
    [{ owner: { ...OWNER } }, "not the owner"],
  ];
  for (const [fields, message] of cases) {
    const check = (last: number) =>
      checkAcknowledgements(
        [held(0, 1), held(2, 3, fields)],
        0,
        OWNER,
        [batch(0, last, ACCEPT)],
        true,
      );
    assertEquals(check(1).length, 1);
    assertThrows(() => check(2), KafkaError, message);
  }
});
