import { posix } from "node:path";
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import type * as published from "./api.d.ts";
import * as library from "./mod.ts";

const { BadRecordError, Decimal, defineSink, defineSource, defineTransform } = library;
const { testSink, testSource, testTransform } = library;

/** This assignment compiles only if the implementation matches the published types. */
const _library: typeof published = library;

const read = (path: string) => Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));

Deno.test("takhin/connect exports exactly what its types declare", () => {
  const declared = read("sdk/connect/api.d.ts").matchAll(/^export (?:class|function) (\w+)/gm);
  assertEquals(new Set(Object.keys(library)), new Set(Array.from(declared, ([, name]) => name)));
});

Deno.test("takhin/connect imports nothing outside its directory", () => {
  const paths = new Set(["sdk/connect/mod.ts"]);
  for (const path of paths) {
    for (const [, specifier] of read(path).matchAll(/from "([^"]+)"/g)) {
      assert(/^\.\/[\w.]+$/.test(specifier), `${path} imports ${specifier}`);
      paths.add(posix.join("sdk/connect", specifier));
    }
  }
  assert(paths.has("sdk/connect/values.ts"));
});

Deno.test("config keys are parsed into their declared types, and then validated", async () => {
  const seen: unknown[] = [];
  const sink = defineSink({
    config: {
      mode: { type: "string", choices: ["fast", "safe"], default: "safe", doc: "" },
      secret: { type: "password", choices: ["a"], default: null, doc: "" },
      size: { type: "int", min: 1, doc: "" },
      tags: { type: "list", default: [], doc: "" },
      end: { type: "string", trim: false, default: "", doc: "" },
      on: { type: "boolean", default: false, doc: "" },
    },
    validate: ({ config }) => config.size === 13 ? { size: "Unlucky" } : {},
    open({ config }) {
      const typed: ["fast" | "safe", string | null, number, readonly string[], string, boolean] = [
        config.mode,
        config.secret,
        config.size,
        config.tags,
        config.end,
        config.on,
      ];
      // @ts-expect-error An optional key may be null.
      const _secret: string = config.secret;
      // @ts-expect-error The key is not declared.
      config.other;
      seen.push(...typed);
      return { put() {} };
    },
  });
  await testSink(sink, [], {
    config: { mode: " FAST", size: 2, tags: "a, b", end: "\n", on: true },
  });
  assertEquals(seen, ["fast", null, 2, ["a", "b"], "\n", true]);
  const invalid = [
    [{}, 'Missing required configuration "size"'],
    [{ size: 0 }, "at least 1"],
    [{ size: 1.5 }, "Not an integer"],
    [{ size: 1, on: "yes" }, "true or false"],
    [{ size: 1, secret: "b" }, "Invalid value [hidden]"],
    [{ size: 13 }, "size: Unlucky"],
  ] as const;
  for (const [config, message] of invalid) {
    await assertRejects(() => testSink(sink, [], { config }), TypeError, message);
  }
});

Deno.test("a definition with a mistake is rejected", () => {
  const open = () => ({ put() {} });
  const invalid = [
    [{}, 'requires the function "open"'],
    [{ open, flush() {} }, 'Unknown option "flush"'],
    [{ open, config: { a: { type: "number", doc: "" } } }, "one of these types"],
    [{ open, config: { a: { type: "int", doc: "", default: "1" } } }, "Invalid default"],
    [{ open, config: { a: { type: "int", doc: "", optional: true } } }, '"optional"'],
  ] as const;
  for (const [options, message] of invalid) {
    assertThrows(() => defineSink(options as never), TypeError, message);
  }
  assertThrows(() => defineSource({ async *read() {}, tasksMax: 0 }), TypeError, "tasksMax");
});

Deno.test("testSource() stops an endless source, and resumes it from its offsets", async () => {
  const events: string[] = [];
  const source = defineSource({
    async *read({ offset, signal }) {
      const position = { next: BigInt((await offset({ b: 2, a: 1 }))?.next as number ?? 0) };
      try {
        while (true) {
          yield {
            records: [{ topic: "numbers", value: position.next++ }],
            offsets: [{ partition: { a: 1, b: 2 }, offset: position }],
            onCommit: () => void events.push("commit"),
          };
        }
      } finally {
        events.push(`aborted: ${signal.aborted}`);
      }
    },
  });
  const { offsets } = await testSource(source, { count: 2 });
  assertEquals(offsets, [{ partition: { a: 1, b: 2 }, offset: { next: 2 } }]);
  assertEquals(events, ["commit", "commit", "aborted: true"]);
  assertEquals((await testSource(source, { count: 1, offsets })).records[0].value, 2n);
});

Deno.test("testSink() flushes and closes the sink, and returns its rejected records", async () => {
  const events: string[] = [];
  const sink = defineSink({
    open: ({ reject }) => ({
      put: (records) => reject(records[1], "too small"),
      flush: () => void events.push("flush"),
      close: () => void events.push("close"),
    }),
  });
  const { rejected: [{ record, error }] } = await testSink(sink, [{ value: 2 }, { value: 1 }]);
  assertEquals([record.origin.offset, error.message, events], [1, "too small", ["flush", "close"]]);
});

Deno.test("a value that does not match its schema is a bad record", async () => {
  const circular: Record<string, unknown> = {};
  circular.self = circular;
  const struct = { type: "struct", fields: { id: { type: "int8" } } } as const;
  const cases: [unknown, published.Schema | null, string][] = [
    [{ id: 128 }, struct, "value.id must be an 8-bit integer"],
    [{}, struct, "value.id is null or missing"],
    [{ id: 1, extra: 2 }, struct, "value.extra is not in the schema"],
    [2 ** 53, { type: "int64" }, "64-bit"],
    [2n ** 63n, { type: "int64" }, "64-bit"],
    [new Decimal("1.005"), { type: "decimal", scale: 2 }, "more digits"],
    [new Date(1), { type: "date" }, "midnight"],
    [[1], { type: "array", items: { type: "string" } }, "value[] must be a string"],
    [{ tags: new Set() }, null, "Set"],
    [new Date(NaN), null, "invalid Date"],
    [circular, null, "circular"],
  ];
  for (const [value, valueSchema, message] of cases) {
    const transform = defineTransform({ create: () => (r) => ({ ...r, value, valueSchema }) });
    const { rejected } = await testTransform(transform, [{ value: 1 }]);
    assert(rejected[0].error.message.includes(message), rejected[0].error.message);
  }
});

Deno.test("a transform that returns nothing or omits the value fails instead of dropping data", async () => {
  for (
    const [result, message] of [[undefined, "or null to drop"], [
      { topic: "orders" },
      "and a value",
    ]] as const
  ) {
    const transform = defineTransform({ create: () => () => result as never });
    await assertRejects(() => testTransform(transform, [{ value: 1 }]), TypeError, message);
  }
});

Deno.test("a subclass of BadRecordError matches only its own instances", () => {
  class TooLarge extends BadRecordError {}
  assertEquals(
    [new TooLarge() instanceof BadRecordError, new BadRecordError() instanceof TooLarge],
    [true, false],
  );
});

Deno.test("the harness names a plugin of another type, and an idle source", async () => {
  const transform = defineTransform({ create: () => () => null });
  await assertRejects(() => testSink(transform as never, []), TypeError, "use testTransform");
  const idle = defineSource({
    async *read({ signal }) {
      yield { records: [{ topic: "t", value: 1 }] };
      await new Promise((_, reject) => signal.onabort = () => reject(signal.reason));
    },
  });
  await assertRejects(() => testSource(idle, { count: 2, timeoutMs: 1 }), Error, "1 of 2 records");
});
