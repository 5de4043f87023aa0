/** Damage that the scrubber finds appears wherever an operator looks. */
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { withoutNames } from "../../../server/monitoring/health_input.ts";
import { findHealthProblems } from "../../../server/monitoring/health_problems.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";

Deno.test("a damaged replica appears in /health, the metrics and cluster status", async () => {
  await using node = await TestBroker.start({
    "takhin.http.address": "127.0.0.1:0",
    "takhin.log.scrub.interval.ms": "1000",
    "log.retention.ms": "-1",
    "log.initial.task.delay.ms": "0",
  });
  const client = await node.connect();
  await createTopic(client, "orders");
  for (const value of ["a", "b", "c"]) {
    await produceBatch(client, "orders", batchOf([value, value]));
  }
  await node.restart();
  using file = await Deno.open(`${node.directory}/orders-0/${"0".repeat(20)}.log`, { write: true });
  await file.seek(65, Deno.SeekMode.Start);
  await file.write(new Uint8Array([0x55]));

  const { httpUrl, bootstrapServers } = node.broker;
  const readHealth = async () => await (await fetch(`${httpUrl}/health`)).json();
  await waitUntil(async () => {
    const { counts, lastScrubMs } = (await readHealth()).repairs;
    return counts.lost === 1 && lastScrubMs !== null;
  }, "the scrub");
  const { problems, ...facts } = await readHealth();
  const details = /orders-0.*offsets 0 to 1.*takhin log repair/s;
  assertMatch(JSON.stringify(problems), details);

  const restricted = withoutNames(facts);
  const text = JSON.stringify([restricted, findHealthProblems(restricted)]);
  assert(text.includes("replicaUnrepairable") && !text.includes("orders"), text);

  const { values } = await ScrapedMetrics.from(httpUrl!);
  assertEquals(values.get('takhin_damaged_replicas{state="lost"}'), 1);
  assert(values.has("takhin_last_scrub_timestamp_seconds"));

  const status = await runProgram(["cluster", "status", "--bootstrap-server", bootstrapServers]);
  assertMatch(status.stdout, details);
});
