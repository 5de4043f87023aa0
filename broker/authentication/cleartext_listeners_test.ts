import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { checkStart } from "../../server/start_broker.ts";

Deno.test("a node warns of PLAIN without TLS, unless the listener is on loopback", async () => {
  const cases = [
    ["0.0.0.0", "PLAIN", 1],
    ["", "PLAIN", 1],
    ["127.0.0.1", "PLAIN", 0],
    ["0.0.0.0", "SCRAM-SHA-512", 0],
  ] as const;
  for (const [host, mechanism, count] of cases) {
    const config = {
      "listeners": `SASL_PLAINTEXT://${host}:0`,
      "advertised.listeners": "SASL_PLAINTEXT://localhost:0",
      "inter.broker.listener.name": "SASL_PLAINTEXT",
      "sasl.enabled.mechanisms": mechanism,
      "listener.name.sasl_plaintext.plain.sasl.jaas.config": "PlainLoginModule required user_a=b;",
    };
    const logger = new LogRecorder();
    await checkStart({ config, logger });
    assertEquals(logger.lines.filter(({ message }) => /unencrypted/.test(message)).length, count);
  }
});
