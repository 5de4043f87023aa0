import { posix } from "node:path";
import { assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import type * as published from "./api.d.ts";
import * as library from "./mod.ts";

/** These assignments compile only if the implementation matches the published types. */
const api: Omit<typeof published, "ClientError" | "RecordError"> = library;
const _error: published.RecordError = library.RecordError.prototype;

const read = (path: string) => Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));

Deno.test("takhin/client exports exactly the values that its types declare", () => {
  const declared = [...read("sdk/client/api.d.ts").matchAll(/^export (?:class (\w+)|\{ (.*) \})/gm)]
    .flatMap(([, name, list]) => name ?? list.split(", "));
  assertEquals(Object.keys(library).sort(), declared.sort());
});

Deno.test("takhin/client loads no code of the broker", () => {
  const paths = new Set(["sdk/client/mod.ts"]);
  for (const path of paths) {
    const source = read(path).replace(/^(?:import|export) type [^;]*;/gm, "");
    for (const [, specifier] of source.matchAll(/(?:from |import\()"(\.[^"]+)"/g)) {
      paths.add(posix.join(posix.dirname(path), specifier));
    }
  }
  const allowed = /^(sdk|client|security|peers|protocol|lib)\//;
  assertEquals([...paths].filter((path) => !allowed.test(path)), []);
});

Deno.test("Admin rejects invalid arguments before it starts a call", async () => {
  assertThrows(() => new api.Admin({ brokers: [] } as never), TypeError, '"brokers"');
  assertThrows(() => new api.Admin({ timeout: 0 }), TypeError, "timeout");
  assertThrows(() => new api.Admin({ bootstrapServers: "broker" }), TypeError, "host:port");
  const admin = new api.Admin();
  await admin.close();
  const position = { topic: "a", partition: 0, offset: 0 };
  const calls: [() => Promise<unknown>, string][] = [
    [() => admin.createTopic("a", { numPartitions: 3 } as never), '"numPartitions"'],
    [() => admin.createTopic("a", { partitions: 1.5 }), "partitions 1.5"],
    [() => admin.listTopics(AbortSignal.abort() as never), "{ signal }"],
    [() => admin.createTopic({ topic: "a" } as never), "pass a name"],
    [() => admin.deleteGroup(""), "blank"],
    [() => admin.describeConfigs({ topic: "a", group: "g" }), "exactly one"],
    [() => admin.alterConfigs({ broker: undefined as never }, {}), "broker undefined"],
    [() => admin.alterConfigs({ topic: "a" }, { a: undefined as never }), 'config "a"'],
    [() => admin.listOffsets("a", new Date(NaN)), "valid Date"],
    [() => admin.alterGroupOffsets("g", [{ ...position, offset: -1 }]), "offset -1"],
    [() => admin.alterGroupOffsets("g", [position, position]), "twice"],
  ];
  for (const [call, message] of calls) await assertRejects(call, Error, message);
});

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends (<T>() => T extends B ? 1 : 2) ? true
  : false;
declare function typeOf<Actual>(value: Actual): {
  is<Expected>(...mismatch: Same<Actual, Expected> extends true ? [] : [never]): void;
};

/** Only the type checker uses this function. */
async function _inference(producer: published.Producer): Promise<void> {
  const orders = api.topic("orders", api.codec.string, api.codec.json<{ id: number }>());
  typeOf(await producer.send(orders, { value: { id: 1 } })).is<published.Position>();
  typeOf(await producer.send("plain", [{ value: null }])).is<published.Position[]>();
  typeOf(await producer.transaction(() => Promise.resolve(Date.now()))).is<number>();
  // @ts-expect-error: The value does not match the codec.
  await producer.send(orders, { value: { id: "1" } });
  // @ts-expect-error: A plain name takes strings.
  await producer.send("plain", { value: 1 });
  // @ts-expect-error: A tombstone must be explicit.
  await producer.send(orders, { key: "a" });
  for await (const { key, value } of new api.Consumer({ topics: [orders] })) {
    typeOf(key).is<string | null>();
    typeOf(value).is<{ id: number } | null>();
  }
  await new api.Consumer({ topics: [orders, "plain"] }).runBatches(([{ value }]) => {
    typeOf(value).is<{ id: number } | string | null>();
  });
}
