/** Sleeps with a precision of 0.1 ms. The runtime's timers fire up to 2 ms late. */

/** The typical wake-up latency. Each sleep is shortened by this amount. */
const WAKEUP_LATENCY_MS = 0.08;

const { symbols } = Deno.dlopen("libc.so.6", {
  // Runs on a separate thread and wakes the event loop when it returns.
  usleep: { parameters: ["u32"], result: "i32", nonblocking: true },
});

/** Waits until `performance.now()` is at least `ms`. */
export async function sleepUntil(ms: number): Promise<void> {
  const sleepMs = ms - performance.now() - WAKEUP_LATENCY_MS;
  if (sleepMs > 0) await symbols.usleep(Math.ceil(sleepMs * 1000));
  while (performance.now() < ms); // The remainder is too short to sleep, so spin.
}
