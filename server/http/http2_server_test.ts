import { once } from "node:events";
import { type ClientHttp2Session, connect, type Settings } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { systemClock as clock } from "../../lib/async/clock.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import {
  frame,
  FrameType,
  openStream,
  PREFACE,
  repeated,
} from "../../tests/support/load/http2_frames.ts";
import { Http2Server } from "./http2_server.ts";
import { httpPolicy } from "./http_policy.ts";

/** The timeout for unauthenticated connections would also close the streams, but only after 75 s. */
const BEFORE_IDLE_TIMEOUT = { timeoutMs: 30_000 };

/** The password "right" starts a call that lasts until the client ends it. Checking "slow" takes as long. */
class Fixture implements Disposable {
  calls = 0;
  private readonly server: Http2Server;
  private readonly clients: { destroy(): void }[] = [];

  constructor() {
    const logger = new LogRecorder();
    const config = new BrokerConfig(new Map());
    const limits = new ConnectionLimits({
      config,
      logger,
      clock,
      descriptors: 100,
      throttled: () => 0,
    });
    this.server = new Http2Server({
      address: { host: "127.0.0.1", port: 0 },
      encrypt: null,
      key: "takhin.grpc.address",
      path: "",
      runner: {
        handle: async (_, { ended }) => {
          this.calls++;
          await ended;
          return new Response();
        },
      },
      authenticator: {
        async authenticate({ headers }, { remote, exchange }) {
          const password = headers.get("authorization");
          if (password === "slow") await exchange!.ended;
          if (!password?.startsWith("right")) return new Response("denied", { status: 401 });
          remote.onAuthenticated?.();
          const principal = { type: "User", name: password };
          return { principal, role: "admin", host: "", port: 0, clientId: "http" };
        },
      },
      policy: httpPolicy(config, () => [], limits),
      isServing: () => true,
      clock,
      logger,
    });
  }

  session(settings: Settings = {}): ClientHttp2Session {
    const session = connect(`http://${this.server.address}`, { settings });
    this.clients.push(session);
    return session;
  }

  send(frames: Uint8Array): Socket {
    const socket = connectTcp(Number(this.server.address.split(":")[1]), "127.0.0.1");
    this.clients.push(socket);
    socket.on("error", () => socket.destroy()).resume().write(PREFACE);
    socket.write(frames);
    return socket;
  }

  [Symbol.dispose](): void {
    for (const client of this.clients) client.destroy();
    this.server.abandon();
  }
}

Deno.test("gRPC listener: it advertises its stream limit", async () => {
  using fixture = new Fixture();
  const [settings] = await once(fixture.session(), "remoteSettings");
  assertEquals(settings.maxConcurrentStreams, 200);
});

for (const initialWindowSize of [0, 65_535]) {
  Deno.test(`gRPC listener: a rejected stream with a window of ${initialWindowSize} is closed`, async () => {
    using fixture = new Fixture();
    const stream = fixture.session({ initialWindowSize }).request({ ":method": "POST" }).resume();
    const [headers] = await once(stream, "response");
    assertEquals(headers[":status"], 401);
    await waitUntil(() => stream.closed, "the stream to be reset", BEFORE_IDLE_TIMEOUT);
  });
}

Deno.test("gRPC listener: a connection that keeps failing authentication is closed", async () => {
  using fixture = new Fixture();
  const socket = fixture.send(repeated(150, openStream));
  await waitUntil(() => socket.destroyed, "the connection to close", BEFORE_IDLE_TIMEOUT);
});

Deno.test("gRPC listener: a client that ignores the stream limit gets no more calls", async () => {
  using fixture = new Fixture();
  const socket = fixture.send(repeated(200, (n) => openStream(n, "right")));
  await waitUntil(() => fixture.calls === 200);
  let received = "";
  socket.on("data", (bytes) => received += bytes.toString("latin1"));
  socket.write(repeated(50, (n) => openStream(200 + n, "right")));
  socket.write(frame(FrameType.PING, 0, 0, new TextEncoder().encode("the end.")));
  await waitUntil(() => socket.destroyed || received.includes("the end."));
  assertEquals(fixture.calls, 200);
});

Deno.test("gRPC listener: streams that await authentication are evicted for a new caller", async () => {
  using fixture = new Fixture();
  const session = fixture.session();
  const oldest = session.request({ ":method": "POST", authorization: "slow" }).resume();
  await once(session, "remoteSettings");
  await new Promise((resolve) => session.ping(resolve));
  for (let i = 0; i < 6; i++) fixture.send(repeated(200, (n) => openStream(n, "slow")));
  await waitUntil(() => oldest.closed, "the oldest stream to be reset", BEFORE_IDLE_TIMEOUT);
  fixture.send(openStream(0, "right"));
  await waitUntil(() => fixture.calls === 1);
});

Deno.test("gRPC listener: a principal at its call limit does not lock out others", async () => {
  using fixture = new Fixture();
  for (let i = 0; i < 5; i++) fixture.send(repeated(200, (n) => openStream(n, "right")));
  await waitUntil(() => fixture.calls === 1000);
  const stream = fixture.session().request({ ":method": "POST", authorization: "right" }).resume();
  assertEquals((await once(stream, "response"))[0][":status"], 503);
  fixture.send(openStream(0, "right too"));
  await waitUntil(() => fixture.calls === 1001);
});
