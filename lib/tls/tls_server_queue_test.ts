import { assertEquals } from "../testing/assert.ts";
import { inNextIteration } from "../async/clock.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import type { Socket } from "../net/sockets.ts";
import { TlsServer, WAITING_MAX } from "./tls_server.ts";
import type { TlsEngine, TlsSettings } from "./tls_settings.ts";

Deno.test("tls server: stalled handshakes do not delay new ones, and the queue is bounded", async () => {
  const clock = new ManualClock();
  let started = 0;
  const engine: TlsEngine = {
    renew() {},
    handshake() {
      started++;
      return new Promise(() => {});
    },
  };
  const server = new TlsServer({} as TlsSettings, clock, [], engine);
  let dropped = 0;
  const clients = 1 + WAITING_MAX + 10;
  for (let i = 0; i < clients; i++) {
    const read = (target: Uint8Array) => Promise.resolve(target.fill(22).length);
    server.secure({ read, close() {} } as unknown as Socket).catch(() => dropped++);
  }
  // No handshake finishes, and none times out because the clock is never advanced.
  for (let i = 0; i < 2 * clients && started + dropped < clients; i++) {
    await new Promise<void>(inNextIteration);
  }
  assertEquals([started, dropped], [1 + WAITING_MAX, 10]);
});
