import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { hostAddresses } from "../lib/net/host_addresses.ts";
import type { Connect, Socket } from "../lib/net/sockets.ts";
import { toAnyAddress } from "./any_address.ts";

const resolve = () => Promise.resolve(["10.0.0.1", "10.0.0.2", "10.0.0.3"]);

Deno.test("a host is reached at whichever of its addresses answers, and there at first from then on", async () => {
  const tried: string[] = [];
  let alive = "10.0.0.2";
  const connect = toAnyAddress(({ hostname }) => {
    tried.push(hostname);
    return hostname === alive
      ? Promise.resolve({} as Socket)
      : Promise.reject(new Error(`${hostname} refuses`));
  }, resolve);
  const to = { hostname: "controllers", port: 9093 };
  await connect(to);
  await connect(to);
  assertEquals(tried.splice(0), ["10.0.0.1", "10.0.0.2", "10.0.0.2"]);
  alive = "10.0.0.1";
  await connect(to);
  assertEquals(tried.splice(0), ["10.0.0.2", "10.0.0.3", "10.0.0.1"]);
  alive = "none";
  await assertRejects(() => connect(to), Error, "10.0.0.3 refuses");
});

Deno.test("an address that does not answer is not the first to be tried again", async () => {
  const tried: string[] = [];
  const late = new AbortController();
  const silent: Connect = ({ hostname }) => {
    tried.push(hostname);
    late.abort();
    return Promise.reject(new Error("nobody answers in time"));
  };
  const connect = toAnyAddress(silent, resolve);
  for (let i = 0; i < 4; i++) {
    const to = { hostname: "controllers", port: 9093, signal: late.signal };
    await assertRejects(() => connect(to), Error, "in time");
  }
  assertEquals(tried, ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.1"]);
});

Deno.test("an address stands for itself, a name for what the system knows", async () => {
  assertEquals(await hostAddresses("10.0.0.1"), ["10.0.0.1"]);
  const local = await hostAddresses("localhost");
  assertEquals(local.every((address) => ["127.0.0.1", "::1"].includes(address)), true);
});
