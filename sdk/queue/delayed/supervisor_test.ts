import { ConnectionError } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { mustLeave } from "./supervisor.ts";

Deno.test("mustLeave() holds after a denial and a lasting unexpected error, but never after an outage", () => {
  const cases = [
    [new KafkaError("TOPIC_AUTHORIZATION_FAILED"), true, true],
    [new Error("unexpected"), false, true],
    [new KafkaError("INVALID_RECORD"), false, false],
    [new ConnectionError("closed"), false, false],
  ] as const;
  for (const [error, ...expected] of cases) {
    assertEquals([mustLeave(error, 0), mustLeave(error, 60_000)], expected, String(error));
  }
});
