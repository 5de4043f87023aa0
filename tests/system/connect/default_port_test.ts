/** Connect's default port must not keep an existing configuration from starting, or weaken it. */
import { hasDefaultConnectAddress } from "../../../config/broker/connect.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ReservedPorts } from "../../../server/local_cluster/free_ports.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { TestBroker } from "../../support/test_broker.ts";

const CONNECT_PORT_OFFSET = 3;
const WARNING = "takhin.connect.address is disabled: failed to bind the default address";

for (const key of ["takhin.grpc.address", "takhin.registry.address"]) {
  Deno.test(`connect address: the default yields its port to ${key}`, async () => {
    using ports = ReservedPorts.find([0, 1, 2, CONNECT_PORT_OFFSET], systemRandom);
    await using node = await TestBroker.start(
      { [key]: `127.0.0.1:${ports.first + CONNECT_PORT_OFFSET}` },
      { httpAddress: `127.0.0.1:${ports.first}`, mounts: HTTP_SERVICES },
    );
    assertEquals(node.logger.of(WARNING).length, 1);
  });
}

Deno.test("connect address: a node starts although another process has the default port", async () => {
  using ports = ReservedPorts.find([0, 1, 2, CONNECT_PORT_OFFSET], systemRandom);
  using _worker = Deno.listen({ hostname: "127.0.0.1", port: ports.first + CONNECT_PORT_OFFSET });
  await using node = await TestBroker.start(
    {},
    { httpAddress: `127.0.0.1:${ports.first}`, mounts: HTTP_SERVICES },
  );
  assertEquals(node.logger.of(WARNING).length, 1);
  const response = await fetch(`${node.broker.httpUrl}/connect/connectors`);
  assertEquals(await response.json(), []);
});

Deno.test("connect address: there is no default if the main HTTP address is disabled", async () => {
  await using node = await TestBroker.start(
    { "takhin.http.address": "", "takhin.registry.address": "", "takhin.proxy.address": "" },
    { httpAddress: "127.0.0.1:0", mounts: HTTP_SERVICES },
  );
  assertEquals(node.logger.of("listening for HTTP"), []);
});

Deno.test("connect address: there is no plaintext default if the main HTTP address has TLS", () => {
  const hasDefault = (address: string) =>
    hasDefaultConnectAddress((key) => key === "takhin.http.address" ? address : null);
  assertEquals(["https://0.0.0.0:8443", "0.0.0.0:8080"].map(hasDefault), [false, true]);
});
