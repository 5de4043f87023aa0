/** Well-known Kafka Streams programs, written as an application would: with the published types and no casts. */
import { z } from "zod";
import { assertEquals } from "../../lib/testing/assert.ts";
import { codec, sessions, topic, Topology, tumbling } from "./mod.ts";

const View = z.object({ id: z.string(), page: z.string() });
const views = topic("views", codec.string, codec.json(View));
const regions = topic("regions", codec.string, codec.string);
const counts = topic("counts", codec.string, codec.int64);

Deno.test("program: page views by region use the region at the time of the view", async () => {
  const app = new Topology("app");
  app.stream(views)
    .leftJoin(app.table(regions), (_, region) => region ?? "unknown")
    .keyBy("by-region", (region) => region, codec.string, codec.string)
    .window(tumbling({ size: "1m", grace: "10s" })).count("views")
    .final().to(counts);
  const test = app.test();
  for (const region of ["asia", "europe", "europe", null]) {
    await test.send(regions, "ann", region);
    await test.send(views, "ann", { id: "1", page: "/" });
  }
  await test.advanceStreamTime("70s");
  assertEquals(test.read(counts), [["asia", 1], ["europe", 2], ["unknown", 1]]);
});

Deno.test("program: a regrouped table counts the users of each region", async () => {
  const app = new Topology("app");
  const users = app.table(regions).groupBy("by-region", (region) => region, codec.string)
    .count("users");
  const large = users.filter((count) => count >= 2, { name: "large" });
  large.toStream().to(counts);
  const test = app.test();
  for (const user of ["ann", "bob", "bob"]) await test.send(regions, user, "asia");
  await test.send(regions, "ann", "europe");
  assertEquals(test.read(counts), [["asia", 2], ["asia", 2], ["asia", null]]);
  assertEquals(await Array.fromAsync(test.query(users).entries()), [["asia", 1], ["europe", 1]]);
});

Deno.test("program: a processor publishes the top pages periodically", async () => {
  const Ranking = z.array(z.object({ page: z.string(), count: z.number() }));
  const top = topic("top", codec.string, codec.json(Ranking));
  const app = new Topology("app");
  const totals = app.store("totals", codec.string, codec.int64);
  app.stream(views).keyBy("by-page", (view) => view.page, codec.string).count("pages").toStream()
    .map((count, page) => ({ page, count: count ?? 0 }))
    .keyBy("all", () => "all", codec.string, codec.json(Ranking.element))
    .process("top", { stores: [totals], codec: top.value }, ({ store, schedule, forward }) => {
      schedule("1s", "wallClock", () => {
        const pages = Array.from(store(totals).entries(), ([page, count]) => ({ page, count }));
        forward("all", pages.sort((a, b) => b.count - a.count).slice(0, 2));
      });
      return ({ value }) => store(totals).set(value.page, value.count);
    }).to(top);
  const test = app.test();
  for (const page of "abcbcc") await test.send(views, "ann", { id: "1", page });
  await test.advanceWallClock("1s");
  assertEquals(test.read(top), [["all", [{ page: "c", count: 3 }, { page: "b", count: 2 }]]]);
});

Deno.test("program: a processor drops duplicates until a timer expires their IDs", async () => {
  const app = new Topology("app");
  const seen = app.store("seen", codec.string, codec.int64);
  app.stream(views).process("unique", { stores: [seen], codec: views.value }, (context) => {
    const ids = context.store(seen);
    context.schedule("1m", "streamTime", (now) => {
      for (const [id, time] of ids.entries()) if (time <= now - 60_000) ids.delete(id);
    });
    return ({ key, value, timestamp }) => {
      if (ids.get(value.id) !== undefined) return;
      ids.set(value.id, timestamp);
      context.forward(key, value);
    };
  }).count("views").toStream().to(counts);
  const test = app.test();
  for (const [id, timestamp] of [["a", 0], ["a", 1], ["b", 60_000], ["a", 60_001]] as const) {
    await test.send(views, "ann", { id, page: "/" }, { timestamp });
  }
  assertEquals(test.readRecords(counts).map(({ timestamp }) => timestamp), [0, 60_000, 60_001]);
});

Deno.test("program: a late view connects two sessions into one visit", async () => {
  const Visit = z.object({ kind: z.enum(["bounce", "visit"]), pages: z.number(), ms: z.number() });
  const visits = topic("visits", codec.string, codec.json(Visit));
  const app = new Topology("app");
  app.stream(views).window(sessions({ gap: 10, grace: 20 }))
    .aggregate(
      "pages",
      codec.json<string[]>(),
      () => [],
      (pages, view) => [...pages, view.page],
      (left, right) => [...left, ...right],
    )
    .final()
    .map(({ length: pages }, _user, { start, end }) => ({
      kind: pages === 1 ? "bounce" : "visit",
      pages,
      ms: end - start,
    }))
    .to(visits);
  const test = app.test();
  for (const timestamp of [0, 20, 10, 100]) {
    await test.send(views, "ann", { id: "1", page: "/" }, { timestamp });
  }
  await test.advanceStreamTime("1s");
  assertEquals(test.read(visits), [
    ["ann", { kind: "visit", pages: 3, ms: 20 }],
    ["ann", { kind: "bounce", pages: 1, ms: 0 }],
  ]);
});
