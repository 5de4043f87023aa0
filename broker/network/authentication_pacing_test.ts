import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { paceAuthentication } from "./authentication_pacing.ts";
import { Client } from "./client.ts";
import { UnauthenticatedConnections } from "./unauthenticated.ts";

Deno.test("paceAuthentication(): slow requests yield to the event loop, and only unauthenticated ones wait", async () => {
  const clock = new ManualClock();
  const unauthenticated = new UnauthenticatedConnections(100, clock, new LogRecorder());
  const handled: number[] = [];
  const frame = new Uint8Array(1);
  const outcomes = [0, 1, 2, 3, 4].map((id) => {
    const client = new Client("127.0.0.1", 1, "SASL", "broker");
    if (id < 4) client.pendingAuthentication = unauthenticated.add("", "", () => {});
    const process = paceAuthentication((bytes, start) => {
      handled.push(bytes[start]);
      clock.jump(3);
      return null;
    }, clock);
    const outcome = process(frame.fill(id), 0, 1, client);
    if (id === 2) client.markDisconnected();
    return outcome;
  });
  assertEquals(handled, [0, 1, 4]);
  clock.advance(0);
  await Promise.all(outcomes);
  assertEquals(handled, [0, 1, 4, 3]);
});
