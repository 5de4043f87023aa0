/**
 * A client connection, which reads requests and sends their responses in request order.
 *
 * As in Kafka, requests are handled one at a time: the next one starts when the previous response
 * has been sent. Only Produce and share state requests are pipelined while they wait for
 * replication. A connection therefore holds a bounded number of requests, and the server stops
 * reading from a client that does not read its responses.
 */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { InitializeShareGroupState } from "../../protocol/messages/83_initialize_share_group_state.ts";
import { ReadShareGroupStateSummary } from "../../protocol/messages/87_read_share_group_state_summary.ts";
import type { Client, Pause } from "./client.ts";
import { CloseConnectionError, logCloseReason } from "./close_reasons.ts";
import { FrameReader } from "./frame_reader.ts";
import type { RequestBuffers } from "./request_buffers.ts";
import {
  type Outcome,
  ResponseWriter,
  type ResponseWriterOptions,
  type ResponseWriterOwner,
} from "./response_writer.ts";
import { Traffic } from "./traffic.ts";
import type { Transport } from "./transport.ts";
import type { Eventual } from "../../lib/async/maybe_promise.ts";

/** The maximum number of pipelined requests per connection. */
const PIPELINED_REQUESTS_MAX = 64;

/**
 * The limit for small Produce requests. librdkafka sends one per partition, so it needs thousands
 * in flight to share an fsync among as many partitions.
 */
const SMALL_PRODUCES_MAX = 4096;
const SMALL_PRODUCE_BYTES_MAX = 16 * 1024;

/** While this many Produce requests wait on the whole node, small ones have the usual limit. */
const UNACKNOWLEDGED_MAX = 16_384;

const NO_API = -1;

/** How long a half-closed connection stays open for its remaining responses. */
const LINGER_MS_MAX = 30_000;

export { CloseConnectionError, type Outcome, type Transport };

/** Handles one request. `frame` is valid only until this returns. */
export type RequestProcessor = (
  frame: Uint8Array,
  start: number,
  end: number,
  client: Client,
) => Eventual<Outcome>;

export interface ConnectionOptions extends ResponseWriterOptions {
  readonly process: RequestProcessor;
  readonly inputPool: RequestBuffers;
  /** Whether Produce requests may be pipelined. They may not if only a response shows that the client must be muted. */
  readonly mayPipeline: (client: Client) => boolean;
  /** Returns how many Produce requests of all connections wait for their acknowledgment. */
  readonly unacknowledged?: () => number;
  /** Called when the client has closed its side. Null if the connection may be cleaned up now. */
  readonly paceClosing?: () => Promise<void> | null;
  readonly logger: LogOutput;
}

export class Connection implements ResponseWriterOwner {
  private readonly frames: FrameReader;
  private readonly writer: ResponseWriter;
  /** When the buffered requests were received; 0 if the clock has not been read yet. */
  private receivedMs = 0;
  /** The API of the pending requests, or of the last one. */
  private pendingApiKey = NO_API;
  private closed = false;
  private draining = false;
  /** Wakes the read loop when a response has been sent. */
  private onProgress: (() => void) | null = null;
  private readonly traffic: Traffic;

  constructor(private readonly options: ConnectionOptions) {
    const { client, inputPool, clock } = options;
    client.hasConnection = true;
    this.traffic = new Traffic(clock.monotonic());
    this.writer = new ResponseWriter(options, this.traffic, this);
    this.frames = new FrameReader(inputPool, client);
  }

  get client(): Client {
    return this.options.client;
  }

  get isClosed(): boolean {
    return this.closed;
  }

  idleSince(nowMs: number): number {
    return this.traffic.idleSince(nowMs);
  }

  /**
   * Whether the read loop is waiting for earlier requests to complete, or for throttling to end.
   */
  get isWaiting(): boolean {
    return this.onProgress !== null;
  }

  /** Whether a producer's request has arrived only in part. */
  get isProducerSending(): boolean {
    return this.pendingApiKey === Produce.key && this.frames.isMidFrame;
  }

  /** The number of bytes transferred in both directions. */
  get transferredBytes(): number {
    return this.traffic.bytes;
  }

  /** Whether the client must send or read more to free memory that other connections wait for. */
  get isBlockingOthers(): boolean {
    const { mutedUntilMs, pause, frameInUse } = this.client;
    if (mutedUntilMs > 0 || pause !== null || frameInUse !== null) return false;
    return this.isWaiting && this.writer.isWriting
      ? this.frames.holdsContendedMemory
      : this.frames.isBlockingOthers;
  }

  /**
   * Serves the connection until either side closes it. Never throws. The read loop is one function
   * because each level of async calls adds to the memory that an idle connection holds.
   */
  async run(): Promise<void> {
    const { frames } = this;
    const { transport, client } = this.options;
    try {
      while (!this.draining) {
        while (!this.draining && frames.next()) {
          this.receivedMs ||= this.options.clock.monotonic();
          const busy = this.waitUntilReady();
          if (busy !== null) await busy;
          if (this.closed) return;
          if (this.draining) break;
          try {
            this.handleFrame();
          } catch (error) {
            await this.waitUntilFlushed();
            throw error;
          } finally {
            while (client.frameInUse !== null) await client.frameInUse;
          }
          if (client.pause !== null) await this.waitWhilePaused(client.pause);
        }
        if (!this.writer.isWriting) this.writer.recordTimes();
        // The outcome of the request decides which budget the next one is charged to.
        if (client.pendingAuthentication !== null) await this.waitUntilFlushed();
        if (this.draining || this.closed) break;
        if (client.mutedUntilMs > 0) {
          frames.shrink();
          await this.waitUntilUnmuted();
          if (this.closed) return;
        }
        const readBuffer = frames.readBuffer();
        const target = readBuffer instanceof Promise ? await readBuffer : readBuffer;
        this.traffic.record(0);
        this.receivedMs = 0;
        const read = await transport.read(target);
        if (read === null || this.closed) break;
        this.traffic.record(read);
        frames.received(read);
      }
      const delay = this.options.paceClosing?.();
      if (delay) await delay;
      await this.finish();
    } catch (error) {
      this.fail(error);
    } finally {
      this.close();
      frames.release();
    }
  }

  /** Sends the remaining responses after the last request. */
  private async finish(): Promise<void> {
    if (this.frames.isMidFrame && !this.draining && !this.closed) {
      this.fail(new CloseConnectionError("the client disconnected in the middle of a request"));
    }
    if (!this.closed) this.options.client.markDisconnected();
    if (this.writer.isIdle) return;
    const linger = this.options.clock.schedule(LINGER_MS_MAX, () => this.close());
    await this.waitUntilFlushed();
    linger.cancel();
  }

  private fail(error: unknown): void {
    const isHealthCheck = this.traffic.bytes === 0 && error instanceof Deno.errors.ConnectionReset;
    if (!this.closed && !isHealthCheck) logCloseReason(this.options.logger, this.client, error);
  }

  /**
   * Returns null if the current request can be handled now, or else a promise that resolves when it
   * can.
   */
  private waitUntilReady(): Promise<void> | null {
    if (this.mayProceed() && this.client.mutedUntilMs === 0) return null;
    this.client.onRequestQueued();
    return (async () => {
      while (!this.closed && !this.mayProceed()) {
        await new Promise<void>((resolve) => this.onProgress = resolve);
      }
      await this.waitUntilUnmuted();
    })();
  }

  /** Resolves when the client is no longer throttled or the connection is closed. */
  private async waitUntilUnmuted(): Promise<void> {
    const { client, clock } = this.options;
    while (!this.closed && client.mutedUntilMs > 0) {
      const remainingMs = client.mutedUntilMs - clock.monotonic();
      if (remainingMs <= 0) {
        client.mutedUntilMs = 0;
        return;
      }
      const timer = clock.schedule(remainingMs, () => this.progress());
      await new Promise<void>((resolve) => this.onProgress = resolve);
      timer.cancel();
    }
  }

  /** Clients of other disks need the request buffer in the meantime. */
  private waitWhilePaused(pause: Pause): Promise<void> {
    if (this.draining || this.closed) pause.end();
    else this.frames.returnBuffer();
    return pause.ended;
  }

  private mayProceed(): boolean {
    if (this.writer.isIdle) return true;
    const key = this.pendingApiKey;
    if (key !== this.apiKey() || this.writer.pendingCount >= this.pipelinedMax) return false;
    // Pipelined Produce requests are still appended in order.
    if (key === Produce.key) return this.options.mayPipeline(this.client);
    // A share state request covers one group, so a broker sends many, but never two for the same
    // share-partition. One at a time, all groups together would get one write per replication round.
    return key >= InitializeShareGroupState.key && key <= ReadShareGroupStateSummary.key;
  }

  private get pipelinedMax(): number {
    const { frameStart, frameEnd } = this.frames;
    const isSmallProduce = this.pendingApiKey === Produce.key &&
      frameEnd - frameStart <= SMALL_PRODUCE_BYTES_MAX;
    const hasMemory = (this.options.unacknowledged?.() ?? 0) < UNACKNOWLEDGED_MAX;
    return isSmallProduce && hasMemory ? SMALL_PRODUCES_MAX : PIPELINED_REQUESTS_MAX;
  }

  private apiKey(): number {
    const { bytes, frameStart, frameEnd } = this.frames;
    return frameEnd - frameStart >= 2 ? (bytes[frameStart] << 8) | bytes[frameStart + 1] : NO_API;
  }

  private handleFrame(): void {
    const { bytes, frameStart, frameEnd } = this.frames;
    if (this.writer.isIdle) this.pendingApiKey = this.apiKey();
    this.options.client.hasQueuedRequest = false;
    const outcome = this.options.process(bytes, frameStart, frameEnd, this.options.client);
    this.writer.add(outcome, this.receivedMs);
  }

  /** Wakes the reader, or closes a draining connection once its last response has been sent. */
  progress(): void {
    if (this.draining && this.writer.isIdle) this.close();
    const { onProgress } = this;
    this.onProgress = null;
    onProgress?.();
  }

  /** Resolves when every accepted request has completed and its response has been sent. */
  private async waitUntilFlushed(): Promise<void> {
    while (!this.closed && !this.writer.isIdle) {
      await new Promise<void>((resolve) => this.onProgress = resolve);
    }
  }

  /**
   * Stops accepting requests, and closes the connection once the in-flight responses have been
   * sent.
   */
  drain(): void {
    this.draining = true;
    this.client.pause?.end();
    if (this.writer.isIdle) this.close();
  }

  /** Sends the responses that are in flight and closes, after `graceMs` at the latest. */
  disconnect(reason: string, graceMs: number): void {
    if (this.closed || this.draining) return;
    this.fail(new CloseConnectionError(reason));
    this.drain();
    if (this.closed) return;
    this.options.clock.schedule(graceMs, () => this.close());
    this.client.markDisconnected();
  }

  /** Logs the reason and closes immediately. */
  closeWithReason(reason: string): void {
    this.abort(new CloseConnectionError(reason));
  }

  /** Logs the error and closes immediately. */
  abort(error: unknown): void {
    this.fail(error);
    this.close();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.options.transport.close();
    this.options.client.markDisconnected();
    this.progress();
  }
}
