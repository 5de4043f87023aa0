import { SECURITY_PROTOCOLS } from "../../config/security/protocols.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Settings } from "./restored_settings.ts";
import { authenticatesClients } from "./source_access.ts";

Deno.test("authenticatesClients() needs authentication on each listener that is not only for brokers", () => {
  const internal = { "inter.broker.listener.name": "internal" };
  const cases: [listeners: string, settings: Settings, expected: boolean][] = [
    ["CLIENT:SASL_SSL", {}, true],
    ["CLIENT:SSL", {}, false],
    ["CLIENT:SSL", { "listener.name.client.ssl.client.auth": "required" }, true],
    ["CLIENT:SASL_SSL OTHER:PLAINTEXT", internal, false],
    ["CLIENT:SASL_SSL INTERNAL:PLAINTEXT", internal, true],
    ["CLIENT:PLAINTEXT INTERNAL:SASL_SSL", internal, false],
    ["INTERNAL:PLAINTEXT", internal, false],
    ["INTERNAL:SASL_SSL", internal, true],
  ];
  for (const [text, settings, expected] of cases) {
    const listeners = text.split(" ").map((each) => each.split(":"))
      .map(([name, protocol]) => ({ name, securityProtocol: SECURITY_PROTOCOLS[protocol] }));
    assertEquals(authenticatesClients(listeners, settings), expected, text);
  }
});
