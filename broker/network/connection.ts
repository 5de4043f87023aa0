/**
 * One client connection: requests in, answers out in the order of the requests.
 *
 * Requests are handled one after the other, as in Kafka: the next begins when the answer before it
 * is sent. Only Produce requests may follow each other while their acknowledgements are pending,
 * since what they append is appended in order anyway. So a connection holds a bounded number of
 * requests, and whoever does not read his answers is not read from.
 */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import type { Client } from "./client.ts";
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

/** How many Produce requests of one connection may wait for their acknowledgements. */
const PRODUCE_REQUESTS_IN_FLIGHT_MAX = 64;

/** How long a client that sends nothing more may wait for its last answers, in milliseconds. */
const LINGER_MS_MAX = 30_000;

export { CloseConnectionError, type Outcome, type Transport };

/** Handles one request. `frame` is valid only until this returns. */
export type RequestProcessor = (
  frame: Uint8Array,
  start: number,
  end: number,
  client: Client,
) => Outcome | Promise<Outcome>;

export interface ConnectionOptions extends ResponseWriterOptions {
  readonly process: RequestProcessor;
  readonly inputPool: RequestBuffers;
  /** Whether Produce requests may follow each other: not while an answer may mute the connection. */
  readonly mayPipeline: () => boolean;
  /** Called when the client has closed its side. Null if the connection may be cleaned up now. */
  readonly paceClosing?: () => Promise<void> | null;
  readonly logger: LogOutput;
}

export class Connection implements ResponseWriterOwner {
  private readonly frames: FrameReader;
  private readonly writer: ResponseWriter;
  /** When the requests at hand were received; 0 where the clock was not looked at yet. */
  private receivedMs = 0;
  /** Whether the pending requests are Produce requests. */
  private pipelining = false;
  private closed = false;
  private draining = false;
  /** Wakes the reader when an answer has been sent. */
  private onProgress: (() => void) | null = null;
  private readonly traffic: Traffic;

  constructor(private readonly options: ConnectionOptions) {
    const { client, inputPool, clock } = options;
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

  /** Whether a request is there, or may come, whose turn is after others. */
  get isWaiting(): boolean {
    return this.onProgress !== null;
  }

  /** How many bytes the client has sent, plus those that it has read. */
  get receivedBytes(): number {
    return this.traffic.bytes;
  }

  /** Whether the client must send or read more to free memory that other connections wait for. */
  get isAwaited(): boolean {
    if (this.client.mutedUntilMs > 0) return false;
    return this.isWaiting && this.writer.isWriting
      ? this.frames.holdsAwaitedMemory
      : this.frames.isAwaited;
  }

  /**
   * Serves the connection until either side ends it. Never throws. All the waiting for requests is
   * done here, since each level of asynchronous calls is memory that an idle connection holds.
   */
  async run(): Promise<void> {
    const { frames } = this;
    const { transport, client } = this.options;
    try {
      while (!this.draining) {
        while (!this.draining && frames.next()) {
          this.receivedMs ||= this.options.clock.monotonic();
          const busy = this.waitForTurn();
          if (busy !== null) await busy;
          if (this.closed) return;
          if (this.draining) break;
          try {
            this.handleFrame();
          } catch (error) {
            await this.answered();
            throw error;
          } finally {
            while (client.frameInUse !== null) await client.frameInUse;
          }
        }
        if (!this.writer.isWriting) this.writer.recordTimes();
        // The outcome of the request decides which budget the next one is charged to.
        if (client.pendingAuthentication !== null) await this.answered();
        if (this.draining || this.closed) break;
        if (client.mutedUntilMs > 0) {
          frames.rest();
          await this.unmuted();
          if (this.closed) return;
        }
        const room = frames.room();
        const target = room instanceof Promise ? await room : room;
        this.traffic.record(0);
        this.receivedMs = 0;
        const read = await transport.read(target);
        if (read === null || this.closed) break;
        this.traffic.record(read);
        frames.received(read);
      }
      const turn = this.options.paceClosing?.();
      if (turn) await turn;
      await this.finish();
    } catch (error) {
      this.fail(error);
    } finally {
      this.close();
      frames.release();
    }
  }

  /** Answers what is owed once nothing more comes. */
  private async finish(): Promise<void> {
    if (this.frames.isMidFrame && !this.draining && !this.closed) {
      this.fail(new CloseConnectionError("the client left in the middle of a request"));
    }
    if (!this.closed) this.options.client.left();
    if (this.writer.isIdle) return;
    const linger = this.options.clock.schedule(LINGER_MS_MAX, () => this.close());
    await this.answered();
    linger.cancel();
  }

  private fail(error: unknown): void {
    const isHealthCheck = this.traffic.bytes === 0 && error instanceof Deno.errors.ConnectionReset;
    if (!this.closed && !isHealthCheck) logCloseReason(this.options.logger, this.client, error);
  }

  /** Null where the request at hand may be handled now. */
  private waitForTurn(): Promise<void> | null {
    if (this.mayProceed() && this.client.mutedUntilMs === 0) return null;
    this.client.asksNext();
    return (async () => {
      while (!this.closed && !this.mayProceed()) {
        await new Promise<void>((resolve) => this.onProgress = resolve);
      }
      await this.unmuted();
    })();
  }

  /** Fulfils once the client is not throttled any more, or the connection is closed. */
  private async unmuted(): Promise<void> {
    const { client, clock } = this.options;
    while (!this.closed && client.mutedUntilMs > 0) {
      const restMs = client.mutedUntilMs - clock.monotonic();
      if (restMs <= 0) {
        client.mutedUntilMs = 0;
        return;
      }
      const timer = clock.schedule(restMs, () => this.progress());
      await new Promise<void>((resolve) => this.onProgress = resolve);
      timer.cancel();
    }
  }

  private mayProceed(): boolean {
    if (this.writer.isIdle) return true;
    return this.pipelining && this.isProduce() &&
      this.writer.pendingCount < PRODUCE_REQUESTS_IN_FLIGHT_MAX && this.options.mayPipeline();
  }

  private isProduce(): boolean {
    const { bytes, frameStart, frameEnd } = this.frames;
    return frameEnd - frameStart >= 2 &&
      ((bytes[frameStart] << 8) | bytes[frameStart + 1]) === Produce.key;
  }

  private handleFrame(): void {
    const { bytes, frameStart, frameEnd } = this.frames;
    if (this.writer.isIdle) this.pipelining = this.isProduce();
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

  /** Fulfils once every request that was taken in is answered. */
  private async answered(): Promise<void> {
    while (!this.closed && !this.writer.isIdle) {
      await new Promise<void>((resolve) => this.onProgress = resolve);
    }
  }

  /** Takes in nothing more; what is under way is still answered, then the connection closes. */
  drain(): void {
    this.draining = true;
    if (this.writer.isIdle) this.close();
  }

  /** Sends the responses that are in flight and closes, after `graceMs` at the latest. */
  disconnect(reason: string, graceMs: number): void {
    if (this.closed || this.draining) return;
    this.fail(new CloseConnectionError(reason));
    this.drain();
    if (this.closed) return;
    this.options.clock.schedule(graceMs, () => this.close());
    this.client.left();
  }

  /** Closes for a reason that is logged. */
  closeBecause(reason: string): void {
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
    this.options.client.left();
    this.progress();
  }
}
