import { assertEquals, assertMatch, assertStringIncludes } from "../../lib/testing/assert.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { LoopbackCluster } from "../testing/loopback_cluster.ts";
import { run, runWith } from "../testing/run.ts";

Deno.test("produce and import: a write waits for its leader until delivery.timeout.ms", async (t) => {
  await using directory = await TemporaryDirectory.create();
  await using cluster = new LoopbackCluster();
  await cluster.form(2, 1);
  await cluster.createTopic("orders", [2]);
  await cluster.stop(2);
  const input = directory.join("orders.jsonl");
  await Deno.writeTextFile(input, '{"value":"first"}\n');
  const bootstrap = ["-b", cluster.address(1)];
  const produce = ["produce", "orders", "--json", "--file", input, ...bootstrap];

  await t.step("it fails after the timeout", async () => {
    const config = directory.join("client.properties");
    await Deno.writeTextFile(config, "delivery.timeout.ms=100\n");
    for (const command of [produce, ["import", "orders", input, ...bootstrap]]) {
      const { code, err } = await run(...command, "--command-config", config);
      assertEquals(code, 1, err);
      assertStringIncludes(err, "0 records written to orders.");
    }
  });

  await t.step("by default, it reports a long outage once, and outlasts it", async () => {
    let restart: Promise<void> | undefined;
    const onErrorOutput = () =>
      restart ??= cluster.start(2, { ...cluster.votersConfig([1]), "process.roles": "broker" });
    const { code, err } = await runWith({ onErrorOutput }, ...produce);
    await restart;
    assertEquals(code, 0, err);
    assertMatch(err, /^takhin: warning: still retrying: .+\n1 record written to orders.\n$/);
    assertEquals((await run("consume", "orders", ...bootstrap)).out, "first\n");
  });
});

Deno.test("produce: the lookup of the topic is retried after a long request timeout", async () => {
  await using directory = await TemporaryDirectory.create();
  const config = directory.join("client.properties");
  await Deno.writeTextFile(config, "request.timeout.ms=5100\n");
  const denied = { topics: [{ name: "orders", errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] };
  await using broker = FakeBroker.listen();
  broker.on(Metadata, () => broker.received.length === 1 ? null : denied);
  const options = ["--file", config, "-b", broker.address, "--command-config", config];
  assertStringIncludes((await run("produce", "orders", ...options)).err, "TOPIC_AUTHORIZATION");
});
