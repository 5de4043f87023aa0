/** Random fetches and acknowledgements by three members of one share-partition. */
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { LATEST } from "../groups/levels.ts";
import type { Scenario } from "../scenario.ts";
import { Queue } from "./setup.ts";
import {
  ACCEPT,
  type Ack,
  type Acquired,
  REJECT,
  RELEASE,
  RENEW,
  sessionsOf,
} from "./share_session.ts";

/** Seeds 87, 114, 120 and 141 reach a documented difference in the delivery of poison records. */
const SEEDS = 24;
const STEPS = 60;
const TYPES = [ACCEPT, RELEASE, RELEASE, RELEASE, RELEASE, REJECT, RENEW];

/** Removes a random range from `held`, and returns an acknowledgement for it. */
function takeRange(held: Acquired[], random: SeededRandom): Ack[] {
  const [at, from, to, kind] = Array.from({ length: 4 }, () => random.below(1_000));
  const types = Array.from({ length: 8 }, () => TYPES[random.below(TYPES.length)]);
  if (held.length === 0) return [];
  const [range] = held.splice(at % held.length, 1);
  const { firstOffset, lastOffset } = range;
  const isWhole = kind % 2 === 0;
  const first = isWhole ? firstOffset : firstOffset + from % (lastOffset - firstOffset + 1);
  const last = isWhole ? lastOffset : first + to % (lastOffset - first + 1);
  if (first > firstOffset) held.push({ ...range, lastOffset: first - 1 });
  if (last < lastOffset) held.push({ ...range, firstOffset: last + 1 });
  const isPerOffset = kind % 3 === 0 && last - first < types.length;
  return [[first, last, ...types.slice(0, isPerOffset ? last - first + 1 : 1)]];
}

function randomDelivery(seed: number): Scenario["run"] {
  return async (client) => {
    const random = new SeededRandom(seed);
    const batches = Array.from({ length: 10 }, () => 1 + random.below(6));
    const queue = await Queue.create(client, { batches });
    const sessions = sessionsOf(queue, "one", "two", "three");
    const held: Acquired[][] = [await sessions[0].acquire("loads", { maxRecords: 1 }), [], []];
    for (const session of sessions.slice(1)) await session.open({ topics: [] });
    for (let step = 0; step < STEPS; step++) {
      const i = random.below(sessions.length);
      const label = `step ${String(step).padStart(2, "0")}`;
      if (random.below(5) >= 2) {
        await sessions[i].acknowledge(label, ...takeRange(held[i], random));
        await queue.describeOffsets(label);
        continue;
      }
      const acquired = await sessions[i].fetch(label, {
        ...sessions[i].with(),
        maxWaitMs: 0,
        maxRecords: 1 + random.below(8),
        batchSize: 1 + random.below(8),
        // Each third of the seeds uses one acquire mode, the other one, or both.
        shareAcquireMode: seed % 3 === 2 ? random.below(2) : seed % 3,
      });
      held[i].push(...acquired);
    }
  };
}

export const RANDOM_DELIVERY: readonly Scenario[] = Array.from({ length: SEEDS }, (_, seed) => ({
  title: `random delivery ${seed}`,
  levels: LATEST,
  run: randomDelivery(seed),
}));
