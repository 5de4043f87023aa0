import { posix } from "node:path";
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import type * as published from "./api.d.ts";
import * as library from "./mod.ts";

/** These assignments compile only if the implementation matches the published types. */
const _Queue: typeof published.Queue = library.Queue;
const _RejectError: new (message: string) => published.RejectError = library.RejectError;
const _error: published.AcknowledgementError = library.AcknowledgementError.prototype;

const read = (path: string) => Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));

Deno.test("takhin/queue exports exactly the classes that its types declare", () => {
  const declared = read("sdk/queue/api.d.ts").matchAll(/^export class (\w+)/gm);
  assertEquals(new Set(Object.keys(library)), new Set(Array.from(declared, ([, name]) => name)));
});

Deno.test("takhin/queue loads no code of the broker", () => {
  const paths = new Set(["sdk/queue/mod.ts"]);
  for (const path of paths) {
    const source = read(path).replace(/^(?:import|export) type [^;]*;/gm, "");
    for (const [, specifier] of source.matchAll(/(?:from |import\()"(\.[^"]+)"/g)) {
      paths.add(posix.join(posix.dirname(path), specifier));
    }
  }
  assert(paths.has("client/share/share_session.ts"));
  assertEquals(
    new Set(Array.from(paths, (path) => path.split("/")[0])),
    new Set(["sdk", "client", "security", "peers", "protocol", "lib"]),
  );
});

Deno.test("Queue rejects invalid arguments before it connects", () => {
  const { Queue } = library;
  assertThrows(() => new Queue(""), TypeError, "name of a topic");
  assertThrows(() => new Queue("jobs", { bootstrapServers: "broker" }), Error, "host:port");
  assertThrows(() => new Queue("jobs", { tls: { cert: "…" } }), TypeError, "tls.key");
  const sasl = { mechanism: "GSSAPI" as "PLAIN", username: "", password: "" };
  assertThrows(() => new Queue("jobs", { sasl }), TypeError, "sasl.mechanism");
  assertThrows(() => new Queue("jobs").work(() => {}, { concurrency: 0 }), RangeError);
});
