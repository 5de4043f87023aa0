import { assertEquals } from "../../lib/testing/assert.ts";
import { Client } from "../network/client.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { AuthenticationLog } from "./authentication_log.ts";

Deno.test("authentication log: an API key or a token that was sent as the username is redacted", () => {
  for (const user of [`takhin_ci_${"0a".repeat(24)}`, `eyJ${"a".repeat(40)}.eyJb.c-d_e`]) {
    const logger = new LogRecorder();
    const client = new Client("10.0.0.1", 1, "SASL_SSL", "broker");
    new AuthenticationLog(logger).recordFailure(client, "SCRAM-SHA-256", `user ${user} is unknown`);
    assertEquals(logger.lines[0].fields.reason, "user [redacted] is unknown");
  }
});
