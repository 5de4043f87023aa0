import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Heartbeat } from "../../protocol/messages/12_heartbeat.ts";
import { NodeCounters } from "../../broker/metrics/node_counters.ts";
import { SAMPLE_MS, sumSamples, TrafficHistory } from "./traffic_history.ts";

Deno.test("TrafficHistory: records per-second rates and retains them for an hour", () => {
  const clock = new ManualClock(0);
  const counts = new NodeCounters();
  const history = new TrafficHistory(counts, clock);
  const heartbeats = counts.requests.of(Heartbeat);
  const topic = counts.topics.of("t");
  topic.recordAppend(50, 1000);
  topic.recordBytesOut(500, false);
  for (const errorCode of [ErrorCode.NONE, ErrorCode.REBALANCE_IN_PROGRESS]) {
    heartbeats.recordRequest(4);
    heartbeats.recordResponse(4, { errorCode });
  }
  clock.advance(SAMPLE_MS);
  const traffic = { bytesIn: 100, bytesOut: 50, recordsIn: 5, requests: 0.2, errors: 0.1 };
  assertEquals(history.samples, [{ timestamp: SAMPLE_MS, ...traffic }]);
  clock.advance(60 * 60 * 1000);
  assertEquals(history.samples.length, 360);
  assertEquals(history.samples[0].bytesIn, 0);
  history.stop();
});

Deno.test("sumSamples() adds the nearest sample of each node", () => {
  const of = (bytesIn: number, ...seconds: number[]) =>
    seconds.map((second) => ({
      timestamp: second * 1000,
      bytesIn,
      bytesOut: 0,
      recordsIn: 0,
      requests: 0,
      errors: 0,
    }));
  const sums = sumSamples([of(1, 33), of(10, 0, 10, 20, 30, 40), [], of(100, 4, 14, 24, 34)]);
  assertEquals(sums.map(({ bytesIn }) => bytesIn), [110, 110, 110, 111, 111]);
});
