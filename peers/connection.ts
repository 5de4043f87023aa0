/**
 * A minimal Kafka protocol connection to one node, which matches responses to requests by
 * correlation ID. It serves inter-node traffic, tools and tests; applications should use a Kafka
 * client library.
 */
import { type Clock, systemClock } from "../lib/async/clock.ts";
import { Deadline } from "../lib/async/deadline.ts";
import { temporaryCopy } from "../lib/bytes.ts";
import { ChurnMap } from "../lib/collections/churn_map.ts";
import { messageOf } from "../lib/error_message.ts";
import { setSocketOptions } from "../lib/net/socket_options.ts";
import { SocketWriter } from "../lib/net/socket_writer.ts";
import type { Connect, SessionSocket } from "../lib/net/sockets.ts";
import { Writer } from "../protocol/codec/writer.ts";
import { nextCorrelationId } from "../protocol/counters.ts";
import { foreignResponse } from "../protocol/foreign_response.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { ConnectionClosedError, ConnectionError } from "./connection_error.ts";
import { decodeFrame, encodeFrame } from "./frames.ts";
import { ResponseBuffer } from "./response_buffer.ts";
import { type Authenticate, type RenewableSocket, SaslSession } from "./sasl_session.ts";

/** The maximum size of a response, in bytes. */
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;

const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;

const DEFAULT_CONNECT_TIMEOUT_MS = 10_000;

/**
 * After an event loop stall, the time allowed for reading data that arrived meanwhile, in
 * milliseconds.
 */
const READ_GRACE_MS = 20;

/** A response up to this size takes one read, together with its size. */
const READ_AHEAD_BYTES = 2048;

const SIZE_BYTES = 4;

export { ConnectionError };

export interface ConnectionOptions {
  readonly host: string;
  readonly port: number;
  readonly clientId?: string | null;
  readonly requestTimeoutMs?: number;
  /** The timeout for establishing the connection. */
  readonly connectTimeoutMs?: number;
  /** Aborts the attempt to establish the connection. */
  readonly signal?: AbortSignal;
  readonly clock?: Clock;
  /** Defaults to `Deno.connect`. */
  readonly connect?: Connect;
  /** Called for each response that has a throttle time. */
  readonly onThrottle?: (throttle: { apiName: string; throttleMs: number }) => void;
}

/**
 * Detects a TCP self-connect. It happens if no process listens on a local port and the OS picks
 * that port as the source port, which would then prevent a node from listening on it.
 */
function isSelfConnect({ localAddr, remoteAddr }: SessionSocket): boolean {
  return localAddr.port === remoteAddr.port && localAddr.hostname === remoteAddr.hostname;
}

/** A SASL session keeps a promise of the last request, which must not retain the response. */
const discard = () => {};

const firstInt32 = (bytes: Uint8Array): number =>
  bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3];

/** No data arrived within a request's read timeout, although the connection appears to be open. */
export class ReadTimeoutError extends ConnectionError {}

interface Pending {
  readonly resolve: (frame: Uint8Array) => void;
  readonly reject: (error: Error) => void;
  readonly startMs: number;
  readonly readTimeoutMs: number;
  /** When the grace period of the latest silence ends. */
  graceEndMs: number;
}

export class ClientConnection {
  private readonly pending = new ChurnMap<number, Pending>();
  private readonly writer = new Writer(1024);
  private correlationId = 0;
  private readonly writes: SocketWriter;
  private responses = new ResponseBuffer();
  private readonly clock: Clock;
  private readonly requestTimeoutMs: number;
  /** One timer for all requests, because setting one costs as much as sending a request. */
  private readonly timeoutCheck: Deadline;
  private timeoutCheckMs = Infinity;
  private failure: Error | null = null;
  /** When data last arrived, on the monotonic clock. */
  lastReceivedMs = -Infinity;
  /** Until then, a quota keeps the broker from reading requests (KIP-219), so no timeout runs. */
  private mutedUntilMs = -Infinity;
  /** Null unless the connection has a SASL session that expires. */
  private readonly session: SaslSession | null = null;

  private constructor(
    private readonly socket: RenewableSocket,
    private readonly options: ConnectionOptions,
    startMs: number,
  ) {
    const { clock = systemClock, requestTimeoutMs = DEFAULT_REQUEST_TIMEOUT_MS } = options;
    this.clock = clock;
    this.requestTimeoutMs = requestTimeoutMs;
    this.timeoutCheck = new Deadline(clock, () => this.checkTimeouts());
    this.writes = new SocketWriter(socket);
    const { sessionMs, authenticate } = socket;
    if (sessionMs !== undefined && authenticate !== undefined) {
      const reauthenticate = () => this.reauthenticate(authenticate);
      this.session = new SaslSession(
        { clock, requestTimeoutMs, reauthenticate },
        startMs,
        sessionMs,
      );
    }
    this.readAll();
  }

  /** Opens a connection. Throws `ConnectionError`. */
  static async connect(options: ConnectionOptions): Promise<ClientConnection> {
    const { host, port, clock = systemClock, connect = Deno.connect } = options;
    const { connectTimeoutMs = DEFAULT_CONNECT_TIMEOUT_MS } = options;
    const startMs = clock.monotonic();
    const timeout = new AbortController();
    const timer = clock.schedule(connectTimeoutMs, () => {
      timeout.abort(new Error(`timed out after ${connectTimeoutMs} ms`));
    });
    const abort = () => timeout.abort(options.signal!.reason);
    options.signal?.addEventListener("abort", abort);
    try {
      const socket = await connect({ hostname: host, port, signal: timeout.signal });
      if (isSelfConnect(socket)) {
        socket.close();
        throw new Error("no process is listening on that port");
      }
      setSocketOptions(socket, { keepAlive: false });
      return new ClientConnection(socket, options, startMs);
    } catch (error) {
      const reason = messageOf(error);
      throw new ConnectionError(`cannot connect to ${host}:${port}: ${reason}`);
    } finally {
      timer.cancel();
      options.signal?.removeEventListener("abort", abort);
    }
  }

  get isClosed(): boolean {
    return this.failure !== null;
  }

  /** The timeout of the request that waits for the new session also limits this. */
  private async reauthenticate(authenticate: Authenticate): Promise<number> {
    if (this.failure !== null) throw this.failure;
    try {
      return await authenticate({
        request: async (api, version, body) => {
          const request = this.encodeRequest(api, version, body);
          return decodeFrame(api, version, await this.exchange(request, Infinity, null));
        },
      });
    } catch (error) {
      const reason = messageOf(error);
      this.fail(new Error(`SASL re-authentication failed: ${reason}`));
      throw this.failure;
    }
  }

  /**
   * Sends a request and resolves with its response. Throws `ConnectionError` or `DecodeError`, or
   * `ReadTimeoutError` if no data at all, not even for another request, arrives for
   * `readTimeoutMs`.
   */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    readTimeoutMs = Infinity,
  ): Promise<Decoded<Message<S>>> {
    const request = this.encodeRequest(api, version, body);
    const response = decodeFrame(api, version, await this.exchange(request, readTimeoutMs));
    const { throttleTimeMs = 0 } = response as { throttleTimeMs?: number };
    if (throttleTimeMs > 0) {
      this.mutedUntilMs = Math.max(this.mutedUntilMs, this.lastReceivedMs + throttleTimeMs);
      this.options.onThrottle?.({ apiName: api.name, throttleMs: throttleTimeMs });
    }
    return response;
  }

  /** Sends a request that has no response (Produce with acks=0). */
  send<Q extends Fields>(
    api: Api<Q>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<void> {
    const { bytes } = this.encodeRequest(api, version, body);
    return this.session?.send(() => this.writes.write(bytes)) ?? this.writes.write(bytes);
  }

  private encodeRequest<Q extends Fields>(
    api: Api<Q>,
    version: number,
    body: Draft<Message<Q>>,
  ): { bytes: Uint8Array; correlationId: number } {
    const { correlationId, writer } = this;
    this.correlationId = nextCorrelationId(correlationId);
    writer.reset();
    const header = { correlationId, clientId: this.options.clientId ?? null };
    encodeFrame(api, version, header, body, writer);
    return { bytes: temporaryCopy(writer.finish()), correlationId };
  }

  private exchange(
    { bytes, correlationId }: { bytes: Uint8Array; correlationId: number },
    readTimeoutMs: number,
    session = this.session,
  ): Promise<Uint8Array> {
    if (this.failure !== null) return Promise.reject(this.failure);
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const startMs = this.clock.monotonic();
    this.pending.set(correlationId, {
      resolve,
      reject,
      startMs,
      readTimeoutMs,
      graceEndMs: -Infinity,
    });
    this.checkBy(startMs + Math.min(this.requestTimeoutMs, readTimeoutMs), startMs);
    const written = session === null
      ? this.writes.write(bytes)
      : session.send(() => this.writes.write(bytes), promise.then(discard, discard));
    written.catch((error) => this.fail(error));
    return promise;
  }

  private checkBy(dueMs: number, nowMs: number): void {
    if (dueMs >= this.timeoutCheckMs) return;
    this.timeoutCheckMs = dueMs;
    this.timeoutCheck.set(dueMs - nowMs);
  }

  /** Fails the connection if the request timeout or the read timeout of a request has expired. */
  private checkTimeouts(): void {
    const { requestTimeoutMs, options: { host, port } } = this;
    const nowMs = this.clock.monotonic();
    this.timeoutCheckMs = Infinity;
    // An idle connection drops its buffer here, because a timeout check follows every last request. Replacing
    // the owner also drops a buffer that is released later.
    if (this.pending.size === 0) this.responses = new ResponseBuffer();
    for (const request of this.pending.values()) {
      const { startMs, readTimeoutMs } = request;
      const dueMs = Math.max(startMs, this.mutedUntilMs) + requestTimeoutMs;
      if (nowMs >= dueMs) {
        return this.fail(
          new ConnectionError(`${host}:${port}: request timed out after ${requestTimeoutMs} ms`),
        );
      }
      let silenceEndMs = Math.max(startMs, this.lastReceivedMs, this.mutedUntilMs) + readTimeoutMs;
      if (nowMs >= silenceEndMs) {
        if (request.graceEndMs < silenceEndMs) request.graceEndMs = nowMs + READ_GRACE_MS;
        silenceEndMs = request.graceEndMs;
      }
      if (nowMs >= silenceEndMs) {
        const silentMs = Math.round(readTimeoutMs);
        return this.fail(
          new ReadTimeoutError(`${host}:${port}: no data received for ${silentMs} ms`),
        );
      }
      this.checkBy(Math.min(dueMs, silenceEndMs), nowMs);
    }
  }

  private async readAll(): Promise<void> {
    const ahead = new Uint8Array(READ_AHEAD_BYTES);
    const address = `${this.options.host}:${this.options.port}`;
    let responseCount = 0;
    const received = (count: number | null): number => {
      if (count === null) throw new ConnectionClosedError(address, responseCount);
      this.lastReceivedMs = this.clock.monotonic();
      return count;
    };
    try {
      for (let length = 0;; responseCount++) {
        while (length < SIZE_BYTES) {
          length += received(await this.socket.read(length === 0 ? ahead : ahead.subarray(length)));
        }
        const size = firstInt32(ahead);
        if (size < 4 || size > RESPONSE_BYTES_MAX) {
          const foreign = responseCount === 0 ? foreignResponse(size) : null;
          throw new ConnectionError(
            `${address} ${foreign ?? `sent an invalid response size: ${size} bytes`}`,
          );
        }
        const frame = this.responses.take(size);
        const end = Math.min(length, SIZE_BYTES + size);
        frame.set(ahead.subarray(SIZE_BYTES, end));
        if (end < length) ahead.copyWithin(0, end, length);
        length -= end;
        for (let filled = end - SIZE_BYTES; filled < size;) {
          filled += received(await this.socket.read(frame.subarray(filled)));
        }
        this.deliver(frame);
      }
    } catch (error) {
      this.fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  private deliver(frame: Uint8Array): void {
    const correlationId = firstInt32(frame);
    const pending = this.pending.get(correlationId);
    if (pending === undefined) {
      throw new ConnectionError(`received a response with unknown correlation ID ${correlationId}`);
    }
    this.pending.delete(correlationId);
    pending.resolve(frame);
  }

  private fail(error: Error): void {
    if (this.failure !== null) return;
    const { host, port } = this.options;
    this.failure = error instanceof ConnectionError
      ? error
      : new ConnectionError(`connection to ${host}:${port} failed: ${error.message}`);
    this.timeoutCheck.cancel();
    this.responses = new ResponseBuffer();
    this.socket.close();
    for (const { reject } of this.pending.values()) reject(this.failure);
    this.pending.clear();
  }

  close(): void {
    this.fail(new ConnectionError("the connection is closed"));
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
