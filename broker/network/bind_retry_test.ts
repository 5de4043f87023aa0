import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { inLaterTurn } from "../../lib/async/clock.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import type { Connect, LimitedSocket } from "../../lib/net/sockets.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { listenWhenFree } from "./bind_retry.ts";
import { ListenError, listenError } from "./server.ts";

const PORT = 26192;

/** Time that passes at once for whoever waits. */
function fastClock() {
  let nowMs = 0;
  return {
    now: () => nowMs,
    monotonic: () => nowMs,
    schedule(delayMs: number, run: () => void) {
      let isDue = true;
      inLaterTurn(() => {
        if (!isDue) return;
        nowMs += delayMs;
        run();
      });
      return { cancel: () => void (isDue = false) };
    },
  };
}

/** Listens on a port that is taken so many times, and asks who has it by `connect`. */
async function tried(takenTimes: number, connect: Connect, signal?: AbortSignal) {
  const logger = new LogRecorder();
  let attempts = 0;
  const listen = () => {
    if (attempts++ === takenTimes) return;
    throw listenError("listeners", { host: "", port: PORT }, new Deno.errors.AddrInUse());
  };
  const end = listenWhenFree(listen, { clock: fastClock(), logger, connect, signal });
  const error = await end.then(() => null, (error: unknown) => error);
  return {
    attempts,
    error,
    warnings: logger.of("waiting for a port that somebody's connection holds"),
  };
}

/** What connects from a port, and whom it finds. */
const from = (port: number): Connect => ({ hostname }) => {
  assertEquals(hostname, "127.0.0.1");
  return Promise.resolve({ localAddr: { port }, close() {} } as LimitedSocket);
};

const refused: Connect = () => Promise.reject(new Deno.errors.ConnectionRefused());

Deno.test("held ports: a node waits while only a connection has its port", async () => {
  const { attempts, error, warnings } = await tried(100, refused);
  assertEquals([attempts, error], [101, null]);
  assertEquals(warnings.map(({ fields }) => fields), [{ port: PORT }]);
  assertEquals((await tried(100, from(PORT))).error, null); // It leads back to itself.
});

Deno.test("held ports: a port that another server has is an error soon, and one that never gets free at last", async () => {
  const served = await tried(Infinity, from(50_000));
  assert(served.error instanceof ListenError && served.attempts < 10, String(served.error));
  const held = await tried(Infinity, refused);
  assert(held.error instanceof ListenError && held.attempts > 1_000, String(held.error));
});

Deno.test("held ports: a start that is given up waits no longer, and other errors are told at once", async () => {
  const { error } = await tried(Infinity, refused, AbortSignal.abort());
  assert(error instanceof JobAbortedError);
  const wrong = () => {
    throw listenError("listeners", { host: "203.0.113.1", port: 1 }, new Error("no such address"));
  };
  const options = { clock: fastClock(), logger: new LogRecorder(), connect: refused };
  await assertRejects(() => listenWhenFree(wrong, options), ListenError, "no such address");
});
