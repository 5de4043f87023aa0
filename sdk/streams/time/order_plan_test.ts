import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { planTopology } from "../dsl/planner.ts";
import { StreamBuilder } from "../dsl/stream.ts";
import { codec, topic, Topology, tumbling } from "../mod.ts";
import { OrderPlan } from "./order_plan.ts";
import { timingHazards } from "./timing_hazards.ts";

const WINDOWS = tumbling({ size: 10, grace: 0 });

const strings = (name: string) => topic(name, codec.string, codec.string);
const rekeyed = (app: Topology, name: string) =>
  app.stream(strings(name)).keyBy(`by-${name}`, String, codec.string);
const finals = (app: Topology) => rekeyed(app, "events").window(WINDOWS).count("first").final();

function planOf(declare: (app: Topology) => unknown): OrderPlan {
  const stream = declare(new Topology("app"));
  if (!(stream instanceof StreamBuilder)) throw new TypeError("the result must be a stream");
  return new OrderPlan(planTopology(stream.flow.graph).subtopologies);
}

Deno.test("order plan: a re-keyed row precedes a re-keyed event with the same time", () => {
  const plan = planOf((app) =>
    rekeyed(app, "events").join(rekeyed(app, "rows").toTable("table"), String)
  );
  const join = plan.subtopologies.find(({ sources }) => sources.length === 2)!;
  const ranked = join.sources.toSorted((a, b) => plan.rankOf(a, join) - plan.rankOf(b, join));
  assertEquals(ranked.map(({ topic }) => topic), [
    "app-by-rows-repartition",
    "app-by-events-repartition",
  ]);
  assertEquals(timingHazards(plan), []);
});

Deno.test("timing hazards: final results can feed a window, but not a join with another input", () => {
  assertEquals(
    timingHazards(planOf((app) => finals(app).window(WINDOWS).count("second").final())),
    [],
  );
  const joined = planOf((app) => finals(app).join(app.table(strings("rows")), String));
  assertStringIncludes(timingHazards(joined).join(), "does not wait for the windows of");
});

Deno.test("timing hazards: a table needs the time option if the re-keyed stream has it", () => {
  const plan = planOf((app) =>
    app.stream(strings("events"), { time: Number }).keyBy("by", String, codec.string).join(
      app.table(strings("rows")),
      String,
    )
  );
  assertStringIncludes(timingHazards(plan).join(), 'table "rows" does not');
});
