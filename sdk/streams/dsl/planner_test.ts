import { assertEquals } from "../../../lib/testing/assert.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { codec, topic, Topology, tumbling } from "../mod.ts";
import { Graph } from "./graph.ts";
import { planTopology } from "./planner.ts";
import { addProcessorStore } from "./processor.ts";
import { Sources } from "./sources.ts";

const [a, b, c] = ["a", "b", "c"].map((name) => topic(name, codec.string, codec.string));
const same = (value: unknown): unknown => value;

function plan(declare: (sources: Sources, graph: Graph) => void): TopologyPlan {
  const graph = new Graph("app");
  declare(new Sources(graph), graph);
  return planTopology(graph);
}

function topicsOf({ subtopologies }: TopologyPlan): string[][] {
  return subtopologies.map(({ sources }) => sources.map(({ topic }) => topic));
}

Deno.test("only the last key change before an operator that depends on keys gets a topic", () => {
  const planned = plan((app) => {
    const first = app.stream(a, {}).keyBy("first", same, codec.string);
    first.to(b);
    first.keyBy("second", same, codec.string).join(app.globalTable(c, {}), same, same).count("n");
  });
  assertEquals(topicsOf(planned), [["a"], ["app-second-repartition"]]);
  assertEquals(planned.globalTables.map(({ source }) => source.topic), ["c"]);
});

Deno.test("merged topics must be co-partitioned only if they reach a store", () => {
  const [subtopology] = plan((app) => {
    const counts = app.stream(b, {}).merge(app.stream(c, {})).count("n");
    app.stream(a, {}).merge(counts.toStream());
  }).subtopologies;
  assertEquals(subtopology.id, "a");
  assertEquals(subtopology.copartitioned, [{ topics: ["b", "c"], by: 'count "n"' }]);
  assertEquals(subtopology.storeSources, new Map([["n", "b"]]));
});

Deno.test("processors that share a store are in one co-partitioned sub-topology", () => {
  const planned = plan((app, graph) => {
    const stores = [addProcessorStore(graph, "shared", codec.string, codec.string)];
    app.stream(a, {}).process("one", { stores }, () => same);
    app.stream(b, {}).keyBy("key", same, codec.string).process("two", { stores }, () => same);
  });
  assertEquals(topicsOf(planned), [["a", "app-key-repartition"], ["b"]]);
  assertEquals(planned.subtopologies[0].copartitioned[0].topics, ["a", "app-key-repartition"]);
});

Deno.test("definitions keep their stored wording, and ignore stateless operators", () => {
  const define = (hasFilter: boolean) =>
    plan((app) => {
      const keyed = app.stream(a, {}).keyBy("key", same, codec.string);
      (hasFilter ? keyed.filter(same) : keyed).window(tumbling({ size: 10, grace: 5 }))
        .reduce("last", same);
    }).definitions;
  assertEquals(define(true), define(false));
  const codecs = `key ${codec.string.format}, value ${codec.string.format}`;
  assertEquals(define(false), [
    { kind: "repartition", name: "key", format: codecs, settings: "from a" },
    { kind: "source", name: "a", format: "topic", settings: `read as a stream, ${codecs}` },
    {
      kind: "store",
      name: "last",
      format: `reduce in windows of 10 ms every 10 ms, ${codecs}`,
      settings: "from app-key-repartition, grace 5 ms, keep 0 ms",
    },
  ]);
});

Deno.test("describe() lists topics, stores and operators, and leaves the topology open", () => {
  const app = new Topology("app");
  const stream = app.stream(a, { tombstones: true });
  app.describe();
  stream.join(app.table(b), (value) => value).to(c);
  assertEquals(app.describe().split("\n"), [
    'Topology "app"',
    "",
    'Sub-topology "a"',
    "  Reads: a, b",
    "  Writes: c",
    "  Stores: b (app-b-changelog)",
    "  Co-partitioned for join #1: a, b",
    "  Operators:",
    '    topic "a" -> join #1',
    '    join #1 -> to "c"',
    '    topic "b" -> table "b"',
  ]);
});
