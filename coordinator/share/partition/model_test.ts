/** Model-based tests of the share-partition, and checks that the model detects injected bugs. */
import { assert } from "../../../lib/testing/assert.ts";
import { type Patch, patchMethod } from "../../../lib/testing/patches.ts";
import { testModelBug } from "../../../lib/testing/planted_bugs.ts";
import { seedsOf } from "../../../lib/testing/runs.ts";
import { DeliveryState } from "../persister.ts";
import { RecordStates } from "./record_states.ts";
import { Run } from "./runs.ts";
import { ShareModel } from "./testing/model.ts";

Deno.test("share-partition model: no record is lost, held twice or delivered after its acknowledgement", async () => {
  const counts = new Map<string, number>();
  for (const seed of seedsOf("SHARE_MODEL", 100)) {
    await new ShareModel(seed, counts).run().catch((cause) => {
      throw new Error(`seed ${seed} failed`, { cause });
    });
  }
  const events = [
    "redelivery",
    "window full",
    "ambiguous write",
    "unload",
    "stored backoff",
    "failed dead letter",
  ];
  for (const event of events) assert(counts.get(event)! > 10, `too few cases of ${event}`);
});

const INJECTED_BUGS: Readonly<Record<string, Patch>> = {
  "a failed write takes effect": patchMethod(RecordStates, "endWrite", (original) => {
    return function (_, conditions) {
      original.call(this, true, conditions);
    };
  }),
  "a write stores the start offset of its pending records": patchMethod(
    RecordStates,
    "beginWrite",
    (original) =>
      function () {
        const changes = original.call(this);
        return {
          ...changes,
          startOffset: changes.stateBatches[0]?.firstOffset ?? this.startOffset,
        };
      },
  ),
  "a write omits the delivery count": patchMethod(RecordStates, "beginWrite", (original) => {
    return function () {
      const changes = original.call(this);
      const stateBatches = changes.stateBatches.map((batch) =>
        batch.deliveryState === DeliveryState.ACKNOWLEDGED ? { ...batch, deliveryCount: 1 } : batch
      );
      return { ...changes, stateBatches };
    };
  }),
  "runs of different members are merged": patchMethod(Run, "canMerge", () => {
    return function (next: Run) {
      return this.state === next.state && this.pendingState === next.pendingState &&
        this.deliveryCount === next.deliveryCount && this.writeId === next.writeId;
    };
  }),
  "a split loses the deadline": patchMethod(Run, "splitBefore", (original) => {
    return function (offset) {
      return Object.assign(original.call(this, offset), { deadlineMs: Infinity });
    };
  }),
  "locks never expire": patchMethod(RecordStates, "expire", () => {
    return function () {
      this.deadlineMs = Infinity;
      return 0;
    };
  }),
  "retention drops one offset too many": patchMethod(RecordStates, "advanceTo", (original) => {
    return function (offset: number) {
      original.call(this, offset + 1);
    };
  }),
  "dead letters are archived before they are written": patchMethod(
    RecordStates,
    "deadLetters",
    (original) =>
      function (max) {
        this.archive(original.call(this, max));
        return [];
      },
  ),
};

for (const [bug, plant] of Object.entries(INJECTED_BUGS)) {
  testModelBug(`share-partition model: detects an injected bug: ${bug}`, {
    plant,
    seedsMax: 100,
    run: (seed) => new ShareModel(seed).run(),
  });
}
