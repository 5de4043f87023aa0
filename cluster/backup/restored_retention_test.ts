import { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { expiredSegments } from "../../storage/log/retention.ts";
import { RESTORE_GRACE_MS } from "../image/restore_point.ts";
import { limitsAtRisk, type RetainedUnit } from "./restored_retention.ts";

const HOUR_MS = 3_600_000;
const NOW_MS = 100 * HOUR_MS;

/** Applies the broker's retention to a restored log, at the end of the grace period. */
function losesRecords(units: readonly RetainedUnit[], ms: number, bytes: number): boolean {
  const segments = [...units, { bytes: 0, newestMs: NOW_MS }].map((unit, baseOffset) => (
    { baseOffset, size: unit.bytes, retentionTimeMs: unit.newestMs }
  ));
  return expiredSegments(segments, {
    logStartOffset: 0,
    logEndOffset: units.length,
    highWatermark: units.length,
    delete: true,
    retentionMs: ms,
    retentionBytes: bytes,
    nowMs: NOW_MS + RESTORE_GRACE_MS,
  }).length > 0;
}

Deno.test("limitsAtRisk() returns exactly the limits by which the broker would delete a segment", () => {
  const outcomes = new Set<string>();
  for (const seed of seeds(500)) {
    const random = new SeededRandom(seed);
    const partitions = [0, 1].map(() =>
      Array.from({ length: random.below(4) }, () => (
        { bytes: 1 + random.below(3), newestMs: NOW_MS - random.below(10) * HOUR_MS }
      ))
    );
    const ms = random.below(2) === 0 ? -1 : (10 + random.below(14)) * HOUR_MS;
    const bytes = random.below(7) - 1;
    const policy = ["delete", "compact,delete", "compact"][random.below(3)];
    const overrides = {
      "retention.ms": `${ms}`,
      "retention.bytes": `${bytes}`,
      "cleanup.policy": policy,
    };
    const config = new TopicConfig(new Map(Object.entries(overrides)), new BrokerConfig(new Map()));
    const deletes = (ms: number, bytes: number) =>
      policy !== "compact" && partitions.some((units) => losesRecords(units, ms, bytes));
    const limits = limitsAtRisk(partitions, config, NOW_MS);
    assertEquals(limits, {
      ...deletes(ms, -1) && { "retention.ms": `${ms}` },
      ...deletes(-1, bytes) && { "retention.bytes": `${bytes}` },
    }, `seed ${seed}`);
    outcomes.add(Object.keys(limits).join());
  }
  assertEquals(outcomes.size, 4);
});
