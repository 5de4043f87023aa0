import { assertEquals } from "../../lib/testing/assert.ts";
import { BACKOFF, DEAD_LETTER_TOPIC, DELIVERY_LIMIT, policyOf } from "./policy.ts";

Deno.test("policyOf() relies only on Takhin's dead letters, and never causes a second one", () => {
  const summaryOf = (configs: Record<string, string>) => {
    const values = { [DELIVERY_LIMIT]: "6", ...configs };
    const policy = policyOf({ topic: "t", group: "g" }, { values, overrides: values });
    return [policy.attempts, policy.hasBrokerLetters, policy.afterLetter, policy.deadLetterTopic];
  };
  const named = { [DEAD_LETTER_TOPIC]: "dlq.x" };
  assertEquals(summaryOf({}), [5, false, "reject", "dlq.g"], "Kafka 4.3");
  assertEquals(summaryOf(named), [5, false, "accept", "dlq.x"], "Kafka 4.4");
  assertEquals(summaryOf({ ...named, [BACKOFF]: "0" }), [6, true, "accept", "dlq.x"], "Takhin");
});
