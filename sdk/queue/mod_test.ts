import { posix } from "node:path";
import { systemClock } from "../../lib/async/clock.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import type * as published from "./api.d.ts";
import { ErrorReports } from "./error_reports.ts";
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
  // These only decode the state of a mirror topic, which a replay reads.
  for (const name of ["keys", "stored_values"]) assert(paths.delete(`config/mirror/${name}.ts`));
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

Deno.test("Queue rejects the options that it would otherwise ignore", async () => {
  // JavaScript callers have no type checks.
  const open = (options: unknown) => new library.Queue("jobs", options as never);
  const invalid: [unknown, string][] = [
    ["broker:9092", "must be an object"],
    [{ connection: { host: "broker" } }, 'Unknown option "connection"'],
    [{ ssl: true }, 'Unknown option "ssl"'],
    [{ tls: { rejectUnauthorized: false } }, 'Unknown option "rejectUnauthorized"'],
    [{ bootstrapServers: ["broker:9092"] }, "comma-separated"],
    [{ sasl: { mechanism: "PLAIN", username: "alice" } }, "sasl.password"],
    [{ sasl: { mechanism: "OAUTHBEARER", token: "text" } }, "sasl.token"],
  ];
  for (const [options, message] of invalid) assertThrows(() => open(options), TypeError, message);
  const queue = open({ codec: { encode: String, decode: String } });
  assertThrows(() => queue.work(() => {}, { limiter: {} } as never), TypeError, '"limiter"');
  const calls: [() => Promise<unknown>, string][] = [
    [() => queue.add("welcome", { to: "ada" } as never), 'Unknown option "to"'],
    [() => queue.add(1, { delay: 5 } as never), "use delayMs"],
    [() => queue.add("text"), "must return a Uint8Array"],
    [() => queue.add(1, { key: {} as never }), "key"],
    [() => queue.add(1, { headers: { trace: {} as never } }), "trace"],
    [() => queue.setup({ attempts: 3 } as never), "deliveryLimit"],
    [() => queue.close(true as never), "must be an object"],
  ];
  for (const [call, message] of calls) await assertRejects(call, TypeError, message);
  await queue.close();
});

Deno.test("a worker reports any thrown value as an Error that describes it", () => {
  const messages: string[] = [];
  const reports = new ErrorReports(systemClock, ({ message }) => messages.push(message));
  for (const thrown of ["text", null, { code: 7 }, Object.create(null)]) reports.report(thrown);
  assertEquals(messages.slice(0, 3), ["text", "null", "{ code: 7 }"]);
  assertEquals(messages.length, 4);
});
