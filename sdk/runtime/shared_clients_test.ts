import { ClusterClient } from "../../client/cluster.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { copyOf, share } from "./shared_clients.ts";

const open = () => new ClusterClient({ bootstrapServers: "broker:1" });
const [token, ca] = [() => "token", new Uint8Array(1)];
const plain = (username: string, password: string) => ({ mechanism: "PLAIN", username, password });

const variants = () => [
  {},
  { bootstrapServers: "other:1" },
  { clientId: "other" },
  { tls: true },
  { tls: { ca: "a" } },
  { tls: { ca } },
  { tls: { cert: "a", key: "b" } },
  { tls: { cert: "b", key: "a" } },
  { sasl: plain("a", "b") },
  { sasl: plain("a", "c") },
  { sasl: plain("b", "a") },
  { sasl: { token } },
  { sasl: { token, extensions: { pool: "a" } } },
  { sasl: { token, extensions: { pool: "b" } } },
];

function isShared(a: object, b: object): boolean {
  const [[first, releaseFirst], [second, releaseSecond]] = [share(a, open), share(b, open)];
  releaseFirst();
  releaseFirst();
  assert(!second.isClosed);
  releaseSecond();
  assert(first.isClosed && second.isClosed);
  return first === second;
}

Deno.test("share() returns one client only for equal options, and its last user closes it", () => {
  for (const [i, a] of variants().entries()) {
    for (const [j, b] of variants().entries()) assertEquals(isShared(a, b), i === j, `${i}, ${j}`);
  }
});

Deno.test("share() compares functions and buffers by identity, and distrusts class instances", () => {
  assert(!isShared({ sasl: { token } }, { sasl: { token: () => "token" } }));
  assert(!isShared({ tls: { ca } }, { tls: { ca: ca.slice() } }));
  const sasl = new class {
    username = "a";
  }();
  assert(!isShared({ sasl }, { sasl }));
});

Deno.test("copyOf() is not affected by a later change of the options", () => {
  const options = { sasl: { token, extensions: { pool: "a" } } };
  const copy = copyOf(options);
  options.sasl.extensions.pool = "b";
  assertEquals(copy, { sasl: { token, extensions: { pool: "a" } } });
});
