import { assert } from "../../lib/testing/assert.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { PartitionWaits } from "./partition_waits.ts";
import { RECENT_WRITE_MS } from "./rules.ts";

Deno.test("PartitionWaits: no uncommitted record is acknowledged while a follower may repeat an offer", () => {
  let offers = 0;
  let earlyAcks = 0;
  for (const seed of seeds(200)) {
    const random = new SeededRandom(seed);
    const waits = new PartitionWaits();
    let nowMs = 0;
    let endOffset = 0;
    let highWatermark = 0;
    let acknowledgedOffset = 0;
    let offeredMs = -Infinity;
    const steps = [
      () => nowMs += random.below(3 * RECENT_WRITE_MS),
      () => highWatermark += random.below(endOffset - highWatermark + 1),
      () => waits.onAcksAllWrite(++endOffset, nowMs),
      () => {
        const isHeld = waits.onAcksOneWrite(++endOffset, true, nowMs);
        if (isHeld) return;
        acknowledgedOffset = endOffset;
        earlyAcks++;
      },
      () => {
        if (!waits.offerMove(highWatermark, nowMs)) return;
        offeredMs = nowMs;
        offers++;
      },
    ];
    for (let i = 0; i < 100; i++) {
      steps[random.below(steps.length)]();
      const mayMove = nowMs - offeredMs < 2 * RECENT_WRITE_MS;
      assert(!mayMove || acknowledgedOffset <= highWatermark, `seed ${seed}, step ${i}`);
    }
  }
  assert(offers > 0 && earlyAcks > 0);
});

Deno.test("PartitionWaits: acks=1 writes alone are no reason for an offer", () => {
  const waits = new PartitionWaits();
  assert(!waits.onAcksOneWrite(1, true, 0));
  assert(!waits.isWritten(0, 0));
});
