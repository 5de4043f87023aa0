/** Relays bytes in both directions between a client connection and a loopback connection. */
import { awaitWithTimeout, type Clock } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { Http2FrameScanner } from "./http2_frame_scanner.ts";

/**
 * The bytes that all unauthenticated HTTP/2 connections deliver per event loop iteration: one ordinary request, or a few
 * dozen minimal ones. A few bytes open a stream, and the runtime opens all streams that it has received before it yields.
 */
const BYTES_PER_ITERATION = 512;

/** A read counts as at least this much, because even the shortest may open a session. */
const READ_BYTES_MIN = 128;

/** The limit for all authenticated HTTP/2 connections, whatever the size of the frames. */
const FRAMES_PER_ITERATION = 32;

/** The owners of the two limits in the scheduler. */
const UNAUTHENTICATED = {};
const AUTHENTICATED = {};

/** The read buffer sizes of an idle and of a busy connection. */
const IDLE_BYTES = 2 * 1024;
const BUSY_BYTES = 64 * 1024;

/**
 * How long input is discarded after the server has closed, so that a client that is still sending
 * can read its response.
 */
const LINGER_MS_MAX = 1_000;

/**
 * The only address on which the runtime's servers listen, and from which relays connect to them.
 */
export const INNER_HOST = "127.0.0.1";

/**
 * Notified when the inner connection opens and closes. The server sees `port` as its source port.
 */
export interface RelayListener {
  /** The client has closed its side. The server keeps its own open until the handler has responded. */
  readonly inputEnded?: () => void;
  opened(port: number): void;
  closed(port: number): void;
}

/** The client side of a relay. If it does not support half-close, it is closed entirely. */
export interface ClientEnd {
  read(target: Uint8Array): Promise<number | null>;
  write(bytes: Uint8Array): Promise<number>;
  close(): void;
  closeWrite?(): Promise<void>;
}

async function writeAll(to: Pick<ClientEnd, "write">, bytes: Uint8Array): Promise<void> {
  for (let sent = 0; sent < bytes.length;) sent += await to.write(bytes.subarray(sent));
}

/** Whether the first bytes of a connection may be the HTTP/2 preface, "PRI * HTTP/2.0". */
function mayBeHttp2(first: Uint8Array): boolean {
  return first.subarray(0, 3).every((byte, i) => byte === "PRI".charCodeAt(i));
}

function closeQuietly(end: Pick<ClientEnd, "close"> | null): void {
  try {
    end?.close();
  } catch {
    // It is already closed.
  }
}

export class LoopbackRelay {
  private server: Deno.TcpConn | null = null;
  private onServerClosed: (() => void) | null = null;
  private isClosed = false;
  /** HTTP/2 is paced by bytes until `liftLimits` is called, and by frames from then on. */
  private pacesBytes = true;
  /** How many more bytes may be read from the client. */
  private allowance = Infinity;
  private onAllowed: (() => void) | null = null;
  private bytesUntilClose = Infinity;
  private readonly frames = new Http2FrameScanner();
  /** The latest write to the client. */
  private responding: Promise<number> | null = null;
  /** The time of the last transfer, on the monotonic clock. */
  activeMs: number;

  /** Known once the client has sent something. */
  isHttp2 = false;

  constructor(private readonly client: ClientEnd, private readonly clock: Clock) {
    this.activeMs = clock.monotonic();
  }

  /**
   * Connects to the loopback port once the client sends data, and resolves when both sides have
   * closed. Rejects if the first read or the connection fails.
   */
  async run(serverPort: number, listener: RelayListener): Promise<void> {
    try {
      const first = new Uint8Array(IDLE_BYTES);
      const length = await this.client.read(first);
      if (length === null) return;
      this.isHttp2 = mayBeHttp2(first.subarray(0, length));
      if (!this.isHttp2) this.pacesBytes = false;
      if (this.pacesBytes) await this.paceRead(length);
      const server = this.server = await Deno.connect({ hostname: INNER_HOST, port: serverPort });
      if (this.isClosed) return;
      server.setNoDelay(true);
      const { port } = server.localAddr;
      listener.opened(port);
      this.onServerClosed = () => listener.closed(port);
      if (this.isHttp2) this.frames.scan(first.subarray(0, length), Infinity);
      await writeAll(server, first.subarray(0, length));
      const forwarding = this.forwardRequests(server).then(listener.inputEnded);
      const write = (bytes: Uint8Array) => this.responding = this.client.write(bytes);
      await this.pump(server, { write }).catch(() => {}); // One side has disconnected.
      // The system may give the port to another process as soon as both sides have ended.
      this.releasePort();
      if (this.isHttp2) await this.paceClose();
      this.closeServer();
      this.allow(Infinity);
      await this.client.closeWrite?.().catch(() => {});
      await awaitWithTimeout(this.clock, LINGER_MS_MAX, forwarding);
    } finally {
      this.close();
    }
  }

  /** Stops reading from the client after about `bytes` more, until this is called again. */
  allow(bytes: number): void {
    this.allowance = this.server !== null && this.onServerClosed === null ? Infinity : bytes;
    this.onAllowed?.();
    this.onAllowed = null;
  }

  /** Disconnects the client if it sends more than `bytes` before this is called again. */
  limitInput(bytes: number): void {
    this.bytesUntilClose = bytes;
  }

  liftLimits(): void {
    this.pacesBytes = false;
    this.allow(Infinity);
  }

  private async readAllowed(target: Uint8Array): Promise<number | null> {
    // The bodies of rejected HTTP/2 streams must not block the streams behind them.
    while (this.allowance <= 0 && !this.isHttp2 && !this.isClosed) {
      await new Promise<void>((resolve) => this.onAllowed = resolve);
    }
    const length = await this.client.read(
      this.pacesBytes ? target.subarray(0, BYTES_PER_ITERATION) : target,
    );
    this.allowance -= length ?? 0;
    this.bytesUntilClose -= length ?? 0;
    if (this.bytesUntilClose < 0) this.close();
    if (length !== null && this.pacesBytes) await this.paceRead(length);
    return length;
  }

  /**
   * Forwards the client's data until it closes. If the server stops reading, the rest is discarded.
   */
  private async forwardRequests(server: Deno.TcpConn): Promise<void> {
    let isServerReading = true;
    const write = async (bytes: Uint8Array) => {
      if (!isServerReading) return bytes.length;
      try {
        return await (this.isHttp2 ? this.writeFrames(server, bytes) : server.write(bytes));
      } catch {
        isServerReading = false;
        return bytes.length;
      }
    };
    try {
      await this.pump({ read: (target) => this.readAllowed(target) }, { write });
      if (this.isHttp2) await this.paceClose();
      await server.closeWrite();
    } catch {
      if (this.isHttp2) await this.paceClose();
      this.closeServer();
    }
  }

  /** Forwards the first few frames, and returns their length. */
  private async writeFrames(server: Deno.TcpConn, bytes: Uint8Array): Promise<number> {
    // Replies to PING, SETTINGS and refused streams are exempt from flow control, and would
    // accumulate in the server if the client does not read them.
    await this.responding;
    const { end, frames } = this.frames.scan(bytes, FRAMES_PER_ITERATION);
    if (!this.pacesBytes) await this.pace(frames / FRAMES_PER_ITERATION);
    await writeAll(server, bytes.subarray(0, end));
    return end;
  }

  private async pump(
    from: Pick<ClientEnd, "read">,
    to: Pick<ClientEnd, "write">,
  ): Promise<void> {
    let buffer = new Uint8Array(IDLE_BYTES);
    for (;;) {
      const length = await from.read(buffer);
      if (length === null) return;
      this.activeMs = this.clock.monotonic();
      await writeAll(to, buffer.subarray(0, length));
      const size = length < IDLE_BYTES ? IDLE_BYTES : BUSY_BYTES;
      if (size !== buffer.length) buffer = new Uint8Array(size);
    }
  }

  /** The runtime closes all streams of a connection without yielding, so each gets its own iteration. */
  private paceClose(): Promise<void> {
    return this.pace(1);
  }

  private paceRead(bytes: number): Promise<void> {
    return this.pace(Math.max(bytes, READ_BYTES_MIN) / BYTES_PER_ITERATION);
  }

  private pace(weight: number): Promise<void> {
    const owner = this.pacesBytes ? UNAUTHENTICATED : AUTHENTICATED;
    return schedulerOf(this.clock).admit("service", owner, weight);
  }

  private releasePort(): void {
    this.onServerClosed?.();
    this.onServerClosed = null;
  }

  private closeServer(): void {
    this.releasePort();
    closeQuietly(this.server);
  }

  close(): void {
    this.isClosed = true;
    closeQuietly(this.client);
    this.closeServer();
    this.allow(Infinity);
  }
}
