import { assertEquals } from "../../lib/testing/assert.ts";
import { resolveRequestOrigin, TrustedProxies } from "./request_origin.ts";

const PROXY = { host: "10.1.0.1", port: 1, isEncrypted: false, principal: null };

/** The client's address and the URL of a request from the proxy, or null if the request is rejected. */
function resolve(headers: Record<string, string>, trusted: string[] = []): string | null {
  const request = new Request("http://node/", { headers });
  const origin = resolveRequestOrigin(
    request,
    PROXY,
    new TrustedProxies(["10.1.0.0/16"], trusted),
    [],
  );
  return origin && `${origin.remote.host} ${origin.url.href}`;
}

const XFF = { "x-forwarded-for": "192.0.2.7" };
const FORWARDED = { forwarded: "for=192.0.2.7" };
const CLIENT = "192.0.2.7 http://node/";

Deno.test("proxy headers: either kind works alone, and both work if they agree", () => {
  const legacy = { ...XFF, "x-forwarded-proto": "https", "x-forwarded-host": "a:8" };
  const standard = { forwarded: 'for=10.0.0.5, For="192.0.2.7:4";proto=https;host=a:8' };
  for (const headers of [legacy, standard, { ...legacy, ...standard }]) {
    assertEquals(resolve(headers), "192.0.2.7 https://a:8/");
  }
  assertEquals(resolve({ forwarded: "for=192.0.2.7, for=10.1.0.2" }), CLIENT);
  assertEquals(resolve({ "x-forwarded-proto": "https" }), "10.1.0.1 https://node/");
});

Deno.test("proxy headers: a request is rejected if the two kinds disagree", () => {
  const forged: Record<string, string>[] = [
    { ...XFF, forwarded: "for=10.0.0.5" },
    { ...XFF, forwarded: "for=unknown" },
    { ...XFF, forwarded: "proto=https" },
    { ...FORWARDED, "x-forwarded-for": "10.0.0.5" },
    { ...XFF, "x-forwarded-proto": "http", forwarded: "for=192.0.2.7;proto=https" },
    { ...XFF, "x-forwarded-host": "a", forwarded: "for=192.0.2.7;host=b" },
  ];
  for (const headers of forged) assertEquals(resolve(headers), null, JSON.stringify(headers));
});

Deno.test("proxy headers: the kind that the proxy does not write cannot add a scheme or host", () => {
  assertEquals(resolve({ ...XFF, forwarded: "for=192.0.2.7;proto=https;host=b" }), CLIENT);
  const added = { "x-forwarded-proto": "https", "x-forwarded-host": "b" };
  assertEquals(resolve({ ...FORWARDED, ...added }), CLIENT);
  assertEquals(resolve({ ...FORWARDED, ...XFF, ...added }), CLIENT);
});

Deno.test("proxy headers: client text inside Forwarded cannot add or hide an address", () => {
  assertEquals(resolve({ forwarded: 'for=192.0.2.7;x="a,for=10.0.0.5;y=\\""' }), CLIENT);
  const malformed = [
    'for=10.0.0.5;x=", for=192.0.2.7',
    "for=192.0.2.7;host=a;for=10.0.0.5",
    'for=192.0.2.7;host="a/b?"',
  ];
  for (const forwarded of malformed) assertEquals(resolve({ forwarded }), null, forwarded);
});

Deno.test("proxy headers: only the configured headers are used", () => {
  const others = {
    "x-forwarded-proto": "https",
    "x-forwarded-host": "b",
    "x-forwarded-prefix": "/p",
  };
  assertEquals(resolve({ ...XFF, ...others, forwarded: '"' }, ["X-Forwarded-For"]), CLIENT);
  const headers = { ...FORWARDED, ...others, "x-forwarded-for": "10.0.0.5" };
  assertEquals(resolve(headers, ["Forwarded"]), CLIENT);
  assertEquals(resolve(headers, ["Forwarded", "X-Forwarded-Proto"]), "192.0.2.7 https://node/");
});
