import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { run } from "../../testing/run.ts";

Deno.test("cluster upgrade-features: raises the selected levels, except in a dry run, and never lowers one", async () => {
  await using node = await TestBroker.start({ "takhin.initial.release.version": "4.3" });
  const cluster = (line: string) =>
    run("cluster", ...line.split(" "), "-b", node.broker.bootstrapServers);
  const upgrade = async (line: string) => (await cluster(`upgrade-features ${line}`)).out;
  assertStringIncludes(await upgrade("4.4 --dry-run"), "metadata.version  30 -> 33");
  assertStringIncludes((await cluster("features")).out, "metadata.version=30 (supported: 7 to 33)");
  assertEquals(await upgrade("4.4 --feature share.version"), "share.version  1 -> 2\n");
  assertEquals(await upgrade("4.4"), "metadata.version  30 -> 33\n");
  assertEquals(JSON.parse(await upgrade("4.3 --json")), { dryRun: false, changes: [] });
  for (const line of ["4.5", "4.4 --feature kraft.version"]) {
    assertEquals((await cluster(`upgrade-features ${line}`)).code, 2);
  }
});
