import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { hostAddresses } from "../lib/net/host_addresses.ts";
import type { Connect, Socket } from "../lib/net/sockets.ts";
import { toAnyAddress } from "./any_address.ts";

const resolve = () => Promise.resolve(["10.0.0.1", "10.0.0.2", "10.0.0.3"]);

Deno.test("toAnyAddress: tries each address, and starts with the one that last worked", async () => {
  const tried: string[] = [];
  let alive = "10.0.0.2";
  const connect = toAnyAddress(({ hostname }) => {
    tried.push(hostname);
    return hostname === alive
      ? Promise.resolve({} as Socket)
      : Promise.reject(new Error(`${hostname} refused the connection`));
  }, resolve);
  const to = { hostname: "controllers", port: 9093 };
  await connect(to);
  await connect(to);
  assertEquals(tried.splice(0), ["10.0.0.1", "10.0.0.2", "10.0.0.2"]);
  alive = "10.0.0.1";
  await connect(to);
  assertEquals(tried.splice(0), ["10.0.0.2", "10.0.0.3", "10.0.0.1"]);
  alive = "none";
  await assertRejects(() => connect(to), Error, "10.0.0.3 refused the connection");
});

Deno.test("toAnyAddress: after a timeout, the next attempt starts with the next address", async () => {
  const tried: string[] = [];
  const timeout = new AbortController();
  const unresponsive: Connect = ({ hostname }) => {
    tried.push(hostname);
    timeout.abort();
    return Promise.reject(new Error("connect timed out"));
  };
  const connect = toAnyAddress(unresponsive, resolve);
  for (let i = 0; i < 4; i++) {
    const to = { hostname: "controllers", port: 9093, signal: timeout.signal };
    await assertRejects(() => connect(to), Error, "timed out");
  }
  assertEquals(tried, ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.1"]);
});

Deno.test("hostAddresses: returns an IP address unchanged, and resolves a host name", async () => {
  assertEquals(await hostAddresses("10.0.0.1"), ["10.0.0.1"]);
  const local = await hostAddresses("localhost");
  assertEquals(local.every((address) => ["127.0.0.1", "::1"].includes(address)), true);
});
