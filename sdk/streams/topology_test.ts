import { assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { codec, type Stream, topic, Topology, TopologyError } from "./mod.ts";

const a = topic("a", codec.string, codec.string);
const b = topic("b", codec.string, codec.string);
const jsonKeys = topic("json-keys", codec.json<string>(), codec.string);
const within = { within: 1, grace: 0 };
const same = (value: string): string => value;

type Mistake = [(app: Topology, stream: Stream<string | null, string>) => unknown, message: string];

function assertMistakes(type: new () => Error, mistakes: readonly Mistake[]): void {
  for (const [declare, message] of mistakes) {
    const app = new Topology("app");
    const stream = app.stream(a);
    assertThrows(() => declare(app, stream), type, message);
  }
}

Deno.test("Topology rejects names that are duplicate, too long or colliding", () => {
  const keyBy = (s: Stream<string | null, string>) => s.keyBy("k", same, codec.string);
  assertMistakes(TopologyError, [
    [(_, s) => [s.count("n"), s.toTable("n")], 'count "n" and toTable "n" have a store named'],
    [(_, s) => [s.count("j-left"), s.join("j", s, within, same)], 'store named "j-left"'],
    [(_, s) => keyBy(keyBy(s)), 'internal topic "app-k-repartition"'],
    [(_, s) => [s.count("n.1"), s.count("n_1")], 'treats "." and "_" as equal'],
    [(_, s) => s.count("n".repeat(240)), "the limit is 249"],
    [(_, s) => [s.count("n"), s.to({ ...a, name: "app-n-changelog" })], "internal topic"],
  ]);
});

Deno.test("Topology rejects a missing codec at the operator that needs it", () => {
  assertMistakes(TopologyError, [
    [
      (_, s) => s.map(same).reduce("r", same),
      'reduce "r" needs a codec for the values that map #1',
    ],
    [(_, s) => s.map(same).toTable("t"), "withCodec(codec)"],
    [(_, s) => s.join("j", s.map(same), within, same), "withCodec(codec)"],
    [(_, s) => s.map(same).keyBy("k", same, codec.string).count("n"), "argument of keyBy()"],
    [(_, s) => s.process("p", {}, () => () => {}).count("n"), "codec option of process()"],
    [(app) => app.table(b).map(same).groupBy("g", same, codec.string), "argument of groupBy()"],
    [(app) => app.table(b).map(same).filter(Boolean, { name: "f" }), '{ name: "f", codec }'],
  ]);
});

Deno.test("Topology rejects inputs that cannot be combined", () => {
  const other = () => new Topology("other");
  const stores = [other().store("s", codec.string, codec.string)];
  assertMistakes(TopologyError, [
    [(_, s) => s.merge(other().stream(b)), "another Topology"],
    [(_, s) => s.join(other().table(b), same), "another Topology"],
    [(_, s) => s.join(other().globalTable(b), same, same), "another Topology"],
    [(_, s) => s.join("j", other().stream(b), within, same), "another Topology"],
    [(app) => app.table(b).join(other().table(b), same), "another Topology"],
    [(_, s) => s.process("p", { stores }, () => () => {}), "not a store of this topology"],
    [(app, s) => s.merge(app.stream(jsonKeys)), "different key formats"],
    [(app, s) => s.join(app.table(jsonKeys), same), "different key formats"],
    [(app, s) => s.join("j", app.stream(jsonKeys), within, same), "different key formats"],
    [(app) => app.table(b).join(app.table(jsonKeys), same), "different key formats"],
    [(app) => app.table(a), "toStream() or toTable()"],
    [(app) => app.globalTable(a), "cannot share its topic"],
    [(app) => [app.table(b), app.table(b, { name: "again" })], "table() already reads it"],
    [(app) => app.stream(a, { time: () => 0 }), "another time function"],
    [(app) => app.stream({ ...a, value: codec.json<string>() }), "other codec objects"],
  ]);
});

Deno.test("Topology rejects invalid arguments of JavaScript callers", () => {
  const js = (value: unknown) => value as never;
  assertMistakes(TypeError, [
    [() => new Topology("my app"), "Invalid application ID"],
    [(_, s) => s.count(js(undefined)), "Invalid name for count()"],
    [(app) => app.stream(js("b")), "topic(name, keyCodec, valueCodec)"],
    [(app) => app.stream(b, js({ timestamp: same })), 'Unknown option "timestamp"'],
    [(_, s) => s.map(js("length")), "pass a function"],
    [(_, s) => s.filter(js(async () => await Promise.resolve(true))), "mapAsync()"],
    [(_, s) => s.keyBy("k", same, js(undefined)), 'key codec of keyBy "k"'],
    [(_, s) => s.mapAsync(js(same), { concurrency: 0 }), "integer from 1"],
    [(_, s) => s.join(js(s), same), "(name, stream, { within, grace }, joiner)"],
    [(app, s) => s.merge(js(app.table(b))), "is a table: pass a stream"],
    [(app, s) => app.table(b).join(js(s), same), "is a stream"],
    [(_, s) => Reflect.apply(s.merge, s, [s, s]), "call it once per stream"],
    [(_, s) => Reflect.apply(s.to, s, [a, b]), "pass only one topic"],
  ]);
});

Deno.test("Topology cannot run if it is empty, or change once it runs", async () => {
  assertThrows(() => new Topology("app").test(), TopologyError, "reads no topic");
  await assertRejects(() => new Topology("app").start(), TopologyError, "reads no topic");
  assertMistakes(TopologyError, [
    [(app, s) => [app.test(), s.to(b)], "declare all operators first"],
    [(app, s) => [app.test(), s.count("n")], "declare all operators first"],
    [(app) => [app.test(), app.table(b)], "declare all operators first"],
  ]);
});
