import { AUTHORIZER, AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { listenerSpecs } from "../network/listeners.ts";
import { warnOfOpenController } from "./open_controller.ts";

Deno.test("warnOfOpenController() warns only if the controller listener bypasses authentication", () => {
  const authorized = { [AUTHORIZER_KEY]: AUTHORIZER };
  const cases: [client: string, controller: string, configs: object, warnings: number][] = [
    ["SASL_SSL", "PLAINTEXT", {}, 1],
    ["SASL_SSL", "SSL", {}, 1],
    ["SASL_SSL", "PLAINTEXT", { ...authorized, "super.users": "User:ANONYMOUS" }, 1],
    ["SASL_SSL", "PLAINTEXT", authorized, 0],
    ["SASL_SSL", "SSL", { "listener.name.controller.ssl.client.auth": "required" }, 0],
    ["SASL_SSL", "SASL_SSL", {}, 0],
    ["PLAINTEXT", "PLAINTEXT", {}, 0],
  ];
  for (const [client, controller, configs, expected] of cases) {
    const values = {
      "listeners": "CLIENT://:1,CONTROLLER://:2",
      "controller.listener.names": "CONTROLLER",
      "listener.security.protocol.map": `CLIENT:${client},CONTROLLER:${controller}`,
      ...configs,
    };
    const config = new BrokerConfig(new Map(Object.entries(values)));
    let warnings = 0;
    warnOfOpenController(config, listenerSpecs(config), { ...silentLog, warn: () => warnings++ });
    assertEquals(warnings, expected, JSON.stringify(values));
  }
});
