import { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { systemClock as clock } from "../../lib/async/clock.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { resetConnections } from "../../lib/testing/reset_connections.ts";
import { HttpConnections } from "./http_connections.ts";
import { INNER_HOST } from "./loopback_relay.ts";

Deno.test("HttpConnections: connections that were reset before they were accepted cause no warning", async () => {
  const logger = new LogRecorder();
  const config = new BrokerConfig(new Map());
  const limits = new ConnectionLimits({
    config,
    logger,
    clock,
    descriptors: 100,
    throttled: () => 0,
  });
  await using inner = Deno.serve(
    { hostname: INNER_HOST, port: 0, onListen() {} },
    () => new Response("ok"),
  );
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  await resetConnections(port, 20);
  const connections = new HttpConnections({
    listener,
    serverPort: inner.addr.port,
    limits,
    idleMsMax: () => -1,
    encrypt: null,
    clock,
    logger,
  });
  try {
    assertEquals(await (await fetch(`http://127.0.0.1:${port}`)).text(), "ok");
    assertEquals(logger.of("failed to accept an HTTP connection"), []);
  } finally {
    connections.stopListening();
    connections.closeAll();
  }
});
