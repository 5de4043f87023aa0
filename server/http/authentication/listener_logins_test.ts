import { listenerSpecs } from "../../../broker/network/listeners.ts";
import { BrokerConfig } from "../../../config/broker_config.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { listenerLogins } from "./listener_logins.ts";

const CONTROLLER = {
  "controller.listener.names": "CONTROLLER",
  "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
};

const DEDICATED = { ...CONTROLLER, "process.roles": "controller" };

Deno.test("listenerLogins() requires authentication of the callers that can reach no listener without one", () => {
  const cases: [listeners: string, configs: object, local: boolean, remote: boolean][] = [
    ["PLAINTEXT://127.0.0.1:1", {}, false, false],
    ["SASL_PLAINTEXT://localhost:1", {}, true, true],
    ["SASL_SSL://:1,SASL_PLAINTEXT://:2", {}, true, true],
    ["SSL://:1", {}, false, false],
    ["SSL://:1", { "ssl.client.auth": "requested" }, false, false],
    ["SSL://:1", { "ssl.client.auth": "required" }, true, true],
    ["SSL://:1", { "listener.name.ssl.ssl.client.auth": "required" }, true, true],
    ["PLAINTEXT://:1,SSL://:2", { "ssl.client.auth": "required" }, false, false],
    ["PLAINTEXT://127.0.0.1:1,SASL_SSL://0.0.0.0:2", {}, false, true],
    // `--nodes` adds such a listener for the nodes themselves.
    ["SSL://127.0.0.1:1,SASL_PLAINTEXT://127.0.0.1:2", {}, false, false],
    ["SASL_SSL://:1,CONTROLLER://:2", CONTROLLER, true, true],
    ["CONTROLLER://:1", DEDICATED, false, false],
    [
      "CONTROLLER://:1",
      { ...DEDICATED, "listener.security.protocol.map": "CONTROLLER:SASL_SSL" },
      true,
      true,
    ],
  ];
  for (const [listeners, configs, local, remote] of cases) {
    const values = { listeners, ...configs };
    const config = new BrokerConfig(new Map(Object.entries(values)));
    const logins = listenerLogins(config, listenerSpecs(config));
    assertEquals(logins, { local, remote }, JSON.stringify(values));
  }
});
