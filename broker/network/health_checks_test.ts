import { assertEquals } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import type { Socket } from "../../lib/net/sockets.ts";
import { TlsServer } from "../../lib/tls/tls_server.ts";
import type { TlsEngine, TlsSettings } from "../../lib/tls/tls_settings.ts";
import { TestServer } from "../testing/test_server.ts";
import type { ConnectionSecurity } from "./server.ts";
import { TlsTransport } from "./tls_transport.ts";

const ENDINGS = {
  closes: () => Promise.resolve(null),
  resets: () => Promise.reject(new Deno.errors.ConnectionReset("reset by peer")),
};

for (const protocol of ["PLAINTEXT", "SSL"]) {
  for (const [ending, read] of Object.entries(ENDINGS)) {
    Deno.test(`health check: a client that ${ending} a ${protocol} connection without sending is not logged`, async () => {
      const tls = new TlsServer({} as TlsSettings, systemClock, [], {} as TlsEngine);
      const security: ConnectionSecurity = {
        gateOf: () => null,
        transportOf(accepted) {
          const socket = { read, close: () => accepted.close() } as unknown as Socket;
          return protocol === "SSL" ? new TlsTransport(socket, tls.secure(socket)) : socket;
        },
      };
      await using served = new TestServer({ security }).start();
      using peer = await served.connect();
      assertEquals(await peer.respond(), null);
      await served.untilConnections(0);
      assertEquals(served.logger.closeReasons, []);
    });
  }
}
