import { assertEquals } from "../../lib/testing/assert.ts";
import { SlowRequests } from "./slow_requests.ts";

const MIB = 1024 * 1024;

const sender = (receivedBytes = 0) => ({ isAwaited: true, receivedBytes });

Deno.test("slow requests: who sends less than 512 KiB in five seconds is found, as long as others wait", () => {
  const slowRequests = new SlowRequests<ReturnType<typeof sender>>();
  const [paused, trickling, fast, unhurried] = [sender(5 * MIB), sender(), sender(), sender()];
  unhurried.isAwaited = false;
  const found: Record<number, unknown[]> = {};
  for (let second = 0; second <= 25; second++) {
    const senders = [paused, trickling, fast, unhurried];
    const slow = slowRequests.find(senders, second * 1000);
    if (slow.length > 0) found[second] = slow;
    for (const each of slow) each.isAwaited = false;
    trickling.receivedBytes += 1000;
    fast.receivedBytes += MIB / 8;
    if (second === 12) unhurried.isAwaited = true;
  }
  assertEquals(found, { 5: [paused, trickling], 18: [unhurried] });
});
