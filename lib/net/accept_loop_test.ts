import { assertEquals } from "../testing/assert.ts";
import {
  ACCEPT_BACKOFF_MS,
  LOST_CONNECTIONS_MAX,
  runAcceptLoop,
  UNKNOWN_ERRORS_MAX,
  YIELD_MS,
} from "./accept_loop.ts";
import type { Socket } from "./sockets.ts";

const { BadResource, ConnectionAborted, ConnectionReset, NotConnected } = Deno.errors;
const BACKOFF = ["warn", `sleep ${ACCEPT_BACKOFF_MS}`];

const errorWith = (code: string): Error => Object.assign(new Error(code), { code });
const repeat = <T>(value: T, length: number): T[] => Array.from({ length }, () => value);

function fail(): never {
  throw errorWith("EINVAL");
}

/** Runs the loop on a listener that returns these results and then closes. Returns what the loop did. */
async function eventsOf(
  results: readonly (Error | Partial<Socket>)[],
  handle = (): void => {},
): Promise<string[]> {
  const events: string[] = [];
  const defaults = { setNoDelay() {}, setKeepAlive() {}, close: () => events.push("close") };
  let accepts = 0;
  await runAcceptLoop({
    listener: {
      accept() {
        const result = results[accepts++] ?? new BadResource();
        if (result instanceof Error) return Promise.reject(result);
        return Promise.resolve({ ...defaults, ...result } as Socket);
      },
    },
    isOpen: () => accepts <= results.length,
    handle() {
      events.push("handle");
      handle();
    },
    sleep: (ms) => Promise.resolve(void events.push(`sleep ${ms}`)),
    warn: () => events.push("warn"),
  });
  return events;
}

Deno.test("runAcceptLoop: any number of lost connections causes no backoff and no warning", async () => {
  for (const error of [new NotConnected(), new ConnectionAborted(), new ConnectionReset()]) {
    const events = await eventsOf([...repeat(error, 3 * LOST_CONNECTIONS_MAX), {}]);
    assertEquals(events, [...repeat(`sleep ${YIELD_MS}`, 3), "handle"]);
  }
});

Deno.test("runAcceptLoop: backs off and warns if descriptors or memory run out", async () => {
  for (const code of ["EMFILE", "ENFILE", "ENOBUFS", "ENOMEM", "os error 10024"]) {
    assertEquals(await eventsOf([errorWith(code), {}]), [...BACKOFF, "handle"], code);
  }
});

Deno.test("runAcceptLoop: an unknown error causes a backoff only while it persists", async () => {
  const error = errorWith("EPROTO");
  const events = await eventsOf([...repeat(error, UNKNOWN_ERRORS_MAX + 2), {}, error, {}]);
  assertEquals(events, [...BACKOFF, ...BACKOFF, "handle", "handle"]);
});

Deno.test("runAcceptLoop: handles a connection whose options cannot be set", async () => {
  assertEquals(await eventsOf([{ setNoDelay: fail }, { setKeepAlive: fail }]), [
    "handle",
    "handle",
  ]);
});

Deno.test("runAcceptLoop: closes a connection whose handler throws, without a backoff", async () => {
  assertEquals(await eventsOf([{}, {}], fail), repeat(["handle", "warn", "close"], 2).flat());
});
