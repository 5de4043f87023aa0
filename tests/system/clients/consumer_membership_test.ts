import { CONSUMER_CASE_CONFIGS, consumerCases } from "../../support/client/consumer_cases.ts";
import { TestBroker } from "../../support/test_broker.ts";

Deno.test("consumer: membership and positions", async (t) => {
  await using node = await TestBroker.start(CONSUMER_CASE_CONFIGS);
  const cases = consumerCases(`127.0.0.1:${node.port}`);
  // The cases mostly wait, so they run concurrently.
  const runs = cases.map(({ run }) => run());
  await Promise.allSettled(runs);
  for (const [i, { title }] of cases.entries()) await t.step(title, () => runs[i]);
});
