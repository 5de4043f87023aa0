/** A server on loopback, and clients that exchange raw frames with it. */
import { type Clock, systemClock, type Timer } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ConnectionRates } from "../../quota/connection_rates.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { HeartbeatResponse } from "../../protocol/messages/12_heartbeat.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import type { Client } from "../network/client.ts";
import type { Outcome } from "../network/connection.ts";
import { listenerSpecs } from "../network/listeners.ts";
import { type ConnectionSecurity, Server } from "../network/server.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

/** Builds a non-Produce request with only an API key, a version and a correlation ID. */
export function request(correlationId: number): Uint8Array {
  const bytes = new Uint8Array(12);
  const view = new DataView(bytes.buffer);
  view.setInt32(0, 8);
  view.setInt16(4, 12);
  view.setInt32(8, correlationId);
  return bytes;
}

/** The client side of a connection. */
export class Peer implements Disposable {
  private constructor(readonly socket: Deno.TcpConn) {}

  static async connect(port: number): Promise<Peer> {
    return new Peer(await Deno.connect({ hostname: "127.0.0.1", port }));
  }

  async send(bytes: Uint8Array): Promise<void> {
    for (let sent = 0; sent < bytes.length;) sent += await this.socket.write(bytes.subarray(sent));
  }

  /**
   * Returns the correlation ID of the next response, or null if the server closes the connection.
   */
  async respond(): Promise<number | null> {
    const bytes = new Uint8Array(10);
    for (let at = 0; at < bytes.length;) {
      const read = await this.socket.read(bytes.subarray(at)).catch(() => null);
      if (read === null) return null;
      at += read;
    }
    return new DataView(bytes.buffer).getInt32(4);
  }

  async request(correlationId: number): Promise<number | null> {
    await this.send(request(correlationId));
    return await this.respond();
  }

  [Symbol.dispose](): void {
    this.socket.close();
  }
}

interface Settings {
  readonly configs?: Record<string, string>;
  readonly clock?: Clock;
  readonly descriptors?: number;
  readonly security?: ConnectionSecurity;
  readonly respond?: (id: number, client: Client) => Outcome | Promise<Outcome>;
}

const ONE_LISTENER = { listeners: "PLAINTEXT://127.0.0.1:0" };

export function heartbeat(correlationId: number): Outcome {
  return { message: HeartbeatResponse, version: 0, headerVersion: 0, correlationId, body: {} };
}

/** Creates connection rate limits with a two-second window. */
export function createRates(): ConnectionRates {
  const windows = { windows: 2, windowMs: 1000 };
  return new ConnectionRates({ windows, protectedListener: null }, 0);
}

/** A manual clock that records the delay of each timer. */
export class RecordingClock extends ManualClock {
  private readonly delaysMs: number[] = [];

  override schedule(delayMs: number, run: () => void): Timer {
    this.delaysMs.push(delayMs);
    return super.schedule(delayMs, run);
  }

  /** Resolves once `times` timers with this delay have been scheduled. */
  async untilScheduled(delayMs: number, times: number): Promise<void> {
    await waitUntil(
      () => this.delaysMs.filter((each) => each === delayMs).length >= times,
      `${times} timers of ${delayMs} ms`,
    );
  }
}

/** A bound server that stops when it is disposed. */
export class TestServer implements AsyncDisposable {
  readonly logger = new LogRecorder();
  readonly config: BrokerConfig;
  readonly server: Server;
  readonly ports: number[];
  readonly rates = createRates();

  constructor(settings: Settings = {}) {
    const { configs = {}, clock = systemClock, descriptors = 1000, respond = heartbeat } = settings;
    const entries = Object.entries({ ...ONE_LISTENER, ...configs });
    this.config = new BrokerConfig(checkBrokerConfigs(entries));
    this.server = new Server({
      config: this.config,
      clock,
      logger: this.logger,
      rates: this.rates,
      descriptors,
      security: settings.security,
      mayPipeline: () => true,
      process: (frame, start, _end, client) =>
        respond(new DataView(frame.buffer, frame.byteOffset).getInt32(start + 4), client),
    });
    this.ports = this.server.bind(listenerSpecs(this.config)).map(({ port }) => port);
  }

  start(): this {
    this.server.start();
    return this;
  }

  connect(): Promise<Peer> {
    return Peer.connect(this.ports[0]);
  }

  /** Resolves when exactly this many connections are open. */
  async untilConnections(connections: number): Promise<void> {
    await waitUntil(
      () => this.server.connectionCount === connections,
      `${connections} connections`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.stopListening();
    this.server.closeAll();
    await this.untilConnections(0);
  }
}
