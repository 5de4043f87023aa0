/** Consumers that share one `consumer_byte_rate`, on virtual time. */
import { assert } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { QuotaManagers } from "../../quota/quota_managers.ts";
import { Client } from "../network/client.ts";
import { RequestThrottle } from "./request_throttle.ts";

const WINDOWS = { windows: 11, windowMs: 1000 };
const SHARE_THROTTLE_MS_MAX = 1000;

/** A rate's span varies by two windows, and a share consumer retries once per window. */
const LIVE_DELAY_MS_MAX = 3 * WINDOWS.windowMs;

/** As in Kafka, responses that fill the windows exactly can delay any other until they expire. */
const FULL_WINDOWS_DELAY_MS_MAX = WINDOWS.windows * WINDOWS.windowMs;

interface Consumer {
  readonly responseBytes: number;
  /** The time between a response and the next fetch. It is 0 for a consumer with a backlog. */
  readonly intervalMs: number;
  readonly isShareConsumer?: boolean;
  /** Whether it opens a new connection after each response, without waiting for its throttle time. */
  readonly reconnects?: boolean;
}

interface Outcome {
  /** The part of the quota that the consumer received. */
  share: number;
  longestDelayMs: number;
}

const connect = (): Client => new Client("10.0.0.7", 1234, "PLAINTEXT", "broker");

/** Returns whether the response has records. */
function fetchOnce(throttle: RequestThrottle, consumer: Consumer): boolean {
  const { responseBytes, isShareConsumer } = consumer;
  if (!isShareConsumer) return throttle.recordFetch(responseBytes) === 0;
  const mayAcquire = !throttle.isFetchQuotaExceeded;
  const fits = mayAcquire && responseBytes <= throttle.firstBatchBytesMax;
  if (fits) throttle.recordAcquired(responseBytes);
  else if (mayAcquire) throttle.recordOversizedBatch();
  throttle.finishShareFetch(SHARE_THROTTLE_MS_MAX);
  return fits;
}

function run(
  limit: number,
  consumers: readonly Consumer[],
  durationMs: number,
  random: SeededRandom,
): Outcome[] {
  const clock = new ManualClock();
  const quotas = new QuotaManagers({ windows: WINDOWS, controllerWindows: WINDOWS });
  quotas.update({
    consumer_byte_rate: [{ user: null, clientId: undefined, limit }],
    producer_byte_rate: [],
    request_percentage: [],
    controller_mutation_rate: [],
  });
  const states = consumers.map((consumer) => (
    { consumer, client: connect(), dueMs: 0, nextFetchMs: 0, share: 0, longestDelayMs: 0 }
  ));
  for (let nowMs = 0; nowMs < durationMs;) {
    const next = states.reduce((a, b) => b.nextFetchMs < a.nextFetchMs ? b : a);
    const { consumer } = next;
    clock.advance(next.nextFetchMs - nowMs);
    nowMs = next.nextFetchMs;
    const throttle = new RequestThrottle(quotas, next.client, "c", 0, clock);
    const isServed = fetchOnce(throttle, consumer);
    const reconnects = isServed && consumer.reconnects;
    const waitMs = reconnects ? 0 : throttle.finalThrottleMs();
    const roundTripMs = Math.ceil(20 * random.fraction());
    next.nextFetchMs += Math.max(waitMs, isServed ? consumer.intervalMs : 0) + roundTripMs;
    next.longestDelayMs = Math.max(next.longestDelayMs, nowMs - next.dueMs);
    if (reconnects) next.client = connect();
    if (!isServed) continue;
    next.share += consumer.responseBytes / (limit * durationMs / 1000);
    next.dueMs = nowMs + consumer.intervalMs;
  }
  return states;
}

const totalShare = (outcomes: readonly Outcome[]): number =>
  outcomes.reduce((sum, { share }) => sum + share, 0);

Deno.test("fetch quota: consumers with a backlog use the quota, and do not delay a live consumer", () => {
  for (const [count, limit] of [[1, 100_000], [4, 200_000], [12, 300_000]]) {
    for (const [isLiveShared, isBacklogShared] of [[false, false], [true, false], [false, true]]) {
      const live = { responseBytes: 200, intervalMs: 1000, isShareConsumer: isLiveShared };
      const backlog = { responseBytes: 1 << 20, intervalMs: 0, isShareConsumer: isBacklogShared };
      const consumers = [live, ...Array.from({ length: count }, () => backlog)];
      const outcomes = run(limit, consumers, 600_000, new SeededRandom(count));
      const [{ longestDelayMs }] = outcomes;
      const summary = JSON.stringify({ count, live, backlog, longestDelayMs });
      assert(longestDelayMs <= LIVE_DELAY_MS_MAX, summary);
      assert(totalShare(outcomes) > 0.6, `the quota is not used: ${summary}`);
    }
  }
});

Deno.test("fetch quota: all consumers make progress and stay within it, also if they reconnect", () => {
  for (const seed of seeds(30)) {
    const random = new SeededRandom(seed);
    const backlogs = Array.from({ length: 1 + seed % 6 }, () => ({
      // The largest responses are three times the quota of all windows.
      responseBytes: Math.ceil(500 * 60 ** random.fraction()),
      intervalMs: 0,
      isShareConsumer: random.fraction() < 0.25,
      reconnects: random.fraction() < 0.25,
    }));
    const live = { responseBytes: 5, intervalMs: 1000 };
    const [{ longestDelayMs }, ...outcomes] = run(1000, [live, ...backlogs], 3_600_000, random);
    const shares = outcomes.map(({ share }) => share);
    const summary = JSON.stringify({ seed, backlogs, shares, longestDelayMs });
    assert(shares.every((share) => share > 0.01), `a consumer starves: ${summary}`);
    // Kafka's windows let a rate exceed its quota by up to one window in ten.
    assert(totalShare(outcomes) < 1.1, `the quota is exceeded: ${summary}`);
    assert(longestDelayMs <= FULL_WINDOWS_DELAY_MS_MAX, `the live consumer is delayed: ${summary}`);
  }
});
