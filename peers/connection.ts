/**
 * A connection to one node: requests out, answers matched by correlation id. Small, for other nodes, tools
 * and tests; a program that wants a client takes one of Kafka's.
 */
import { type Clock, systemClock, type Timer } from "../lib/async/clock.ts";
import { OneAtATime } from "../lib/async/serial_queue.ts";
import type { Connect, LimitedSocket } from "../lib/net/sockets.ts";
import { Writer } from "../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { decodeFrame, encodeFrame } from "./frames.ts";

/** The largest answer that is accepted, in bytes. */
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;

const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;

/** After this share of a session, the next request takes a new connection. */
const SESSION_SHARE = 0.8;

const DEFAULT_CONNECT_TIMEOUT_MS = 10_000;

/** After this node was held up, what came meanwhile is read within that time, in milliseconds. */
const READING_MS_MAX = 20;

/** The broker cannot be reached, or ended the connection. */
export class ConnectionError extends Error {
  override name = "ConnectionError";
}

export interface ConnectionOptions {
  readonly host: string;
  readonly port: number;
  readonly clientId?: string | null;
  readonly requestTimeoutMs?: number;
  /** How long the connection may take to come about. */
  readonly connectTimeoutMs?: number;
  readonly clock?: Clock;
  /** The machine's own network unless given. */
  readonly connect?: Connect;
}

/**
 * Whether a connection leads back to itself. That happens where nobody listens on a port of this machine, and
 * the system has given the same port to the connection: a node that wants to listen there would find it taken.
 */
function isItsOwnPeer({ localAddr, remoteAddr }: LimitedSocket): boolean {
  return localAddr.port === remoteAddr.port && localAddr.hostname === remoteAddr.hostname;
}

/** Nothing was heard for as long as a request allows, though the connection seems to stand. */
export class SilenceError extends ConnectionError {}

interface Pending {
  readonly resolve: (frame: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

export class ClientConnection {
  private readonly pending = new Map<number, Pending>();
  private readonly writer = new Writer(1024);
  private correlationId = 0;
  private readonly writes = new OneAtATime();
  private failure: Error | null = null;
  /** When anything came last, on the monotonic clock. */
  heardMs = -Infinity;
  /** It is asked nothing more, and closed with its last answer. */
  private isRetired = false;

  private constructor(
    private readonly socket: LimitedSocket,
    private readonly options: ConnectionOptions,
  ) {
    const { clock = systemClock } = options;
    const { sessionMs } = socket;
    if (sessionMs !== undefined) clock.schedule(sessionMs * SESSION_SHARE, () => this.retire());
    this.readAll();
  }

  /** Connects. Throws `ConnectionError`. */
  static async connect(options: ConnectionOptions): Promise<ClientConnection> {
    const { host, port, clock = systemClock, connect = Deno.connect } = options;
    const { connectTimeoutMs = DEFAULT_CONNECT_TIMEOUT_MS } = options;
    const late = new AbortController();
    const timer = clock.schedule(connectTimeoutMs, () => {
      late.abort(new Error(`nobody answers within ${connectTimeoutMs} ms`));
    });
    try {
      const socket = await connect({ hostname: host, port, signal: late.signal });
      if (isItsOwnPeer(socket)) {
        socket.close();
        throw new Error("nobody listens there");
      }
      socket.setNoDelay(true);
      return new ClientConnection(socket, options);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      throw new ConnectionError(`cannot connect to ${host}:${port}: ${why}`);
    } finally {
      timer.cancel();
    }
  }

  get isClosed(): boolean {
    return this.failure !== null || this.isRetired;
  }

  /** Before the server ends the session, others take over, and what is under way is still answered. */
  private retire(): void {
    this.isRetired = true;
    if (this.pending.size === 0) this.close();
  }

  /**
   * Sends a request and fulfils with its answer. Throws `ConnectionError` or `DecodeError`; and `SilenceError`
   * where nothing comes for `silenceMsMax` while it waits, not even the answer to another one.
   */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    silenceMsMax = Infinity,
  ): Promise<Decoded<Message<S>>> {
    const request = this.encodeRequest(api, version, body);
    return decodeFrame(api, version, await this.exchange(request, silenceMsMax));
  }

  /** Sends a request that gets no answer (Produce with acks=0). */
  send<Q extends Fields>(
    api: Api<Q>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<void> {
    return this.write(this.encodeRequest(api, version, body).bytes);
  }

  private encodeRequest<Q extends Fields>(
    api: Api<Q>,
    version: number,
    body: Draft<Message<Q>>,
  ): { bytes: Uint8Array; correlationId: number } {
    const correlationId = this.correlationId++;
    const { writer } = this;
    writer.reset();
    const header = { correlationId, clientId: this.options.clientId ?? null };
    encodeFrame(api, version, header, body, writer);
    return { bytes: writer.copy(), correlationId };
  }

  private exchange(
    { bytes, correlationId }: { bytes: Uint8Array; correlationId: number },
    silenceMsMax: number,
  ): Promise<Uint8Array> {
    if (this.failure !== null) return Promise.reject(this.failure);
    return new Promise((resolve, reject) => {
      const timer = this.awaitSigns(silenceMsMax);
      this.pending.set(correlationId, {
        resolve(frame) {
          timer.cancel();
          resolve(frame);
        },
        reject(error) {
          timer.cancel();
          reject(error);
        },
      });
      this.write(bytes).catch((error) => this.fail(error));
    });
  }

  /** Ends the connection unless an answer comes in time, and signs of life until then. */
  private awaitSigns(silenceMsMax: number): Timer {
    const { clock = systemClock, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS } = this.options;
    const endMs = clock.monotonic() + requestTimeoutMs;
    let sinceMs = clock.monotonic();
    let isDoubted = false;
    const look = () => {
      const nowMs = clock.monotonic();
      if (this.heardMs > sinceMs) {
        sinceMs = this.heardMs;
        isDoubted = false;
      }
      if (nowMs >= endMs) {
        this.fail(new ConnectionError(`no answer within ${requestTimeoutMs} ms`));
      } else if (nowMs < sinceMs + silenceMsMax) timer = lookLater();
      else if (isDoubted) this.fail(new SilenceError(`nothing was heard for ${silenceMsMax} ms`));
      else {
        isDoubted = true;
        timer = clock.schedule(READING_MS_MAX, look);
      }
    };
    const lookLater = () =>
      clock.schedule(Math.min(endMs, sinceMs + silenceMsMax) - clock.monotonic(), look);
    let timer = lookLater();
    return { cancel: () => timer.cancel() };
  }

  /** Writes follow each other, each whole. */
  private write(bytes: Uint8Array): Promise<void> {
    return this.writes.run(async () => {
      for (let sent = 0; sent < bytes.length;) {
        sent += await this.socket.write(bytes.subarray(sent));
      }
    });
  }

  private async readAll(): Promise<void> {
    const length = new Uint8Array(4);
    const view = new DataView(length.buffer);
    try {
      while (await this.fill(length)) {
        const size = view.getInt32(0);
        if (size < 4 || size > RESPONSE_BYTES_MAX) {
          throw new ConnectionError(`answer of ${size} bytes announced`);
        }
        const frame = new Uint8Array(size);
        if (!await this.fill(frame)) break;
        this.deliver(frame);
      }
      throw new ConnectionError("the broker closed the connection");
    } catch (error) {
      this.fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  /** Returns false where the connection ends before the target is full. */
  private async fill(target: Uint8Array): Promise<boolean> {
    const { clock = systemClock } = this.options;
    for (let filled = 0; filled < target.length;) {
      const read = await this.socket.read(target.subarray(filled));
      if (read === null) return false;
      filled += read;
      this.heardMs = clock.monotonic();
    }
    return true;
  }

  private deliver(frame: Uint8Array): void {
    const correlationId = new DataView(frame.buffer).getInt32(0);
    const pending = this.pending.get(correlationId);
    if (pending === undefined) {
      throw new ConnectionError(`answer ${correlationId} belongs to no request`);
    }
    this.pending.delete(correlationId);
    pending.resolve(frame);
    if (this.isRetired && this.pending.size === 0) this.close();
  }

  private fail(error: Error): void {
    if (this.failure !== null) return;
    const { host, port } = this.options;
    this.failure = error instanceof ConnectionError
      ? error
      : new ConnectionError(`connection to ${host}:${port} failed: ${error.message}`);
    this.socket.close();
    for (const { reject } of this.pending.values()) reject(this.failure);
    this.pending.clear();
  }

  close(): void {
    this.fail(new ConnectionError("the connection is closed"));
  }
}
