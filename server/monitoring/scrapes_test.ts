import { assertEquals } from "../../lib/testing/assert.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { ESSENTIAL_TOPIC_FAMILIES } from "./scrapes.ts";

Deno.test("scrapes: the families by topic that an alert or panel queries have priority", () => {
  const read = (path: string) => Deno.readTextFileSync(PROJECT + path);
  const queries = read("deploy/prometheus/takhin.rules.yml") + read("deploy/grafana/takhin.json");
  const queried = read("docs/reference/metrics.md").split("\n")
    .filter((row) => /^\| `.*`topic`/.test(row) && !row.includes("`consumergroup`"))
    .map((row) => row.split("`")[1])
    .filter((name) => queries.includes(`${name}{`));
  assertEquals(new Set(queried), ESSENTIAL_TOPIC_FAMILIES);
});
