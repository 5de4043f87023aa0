/**
 * One client connection: requests in, answers out in the order of the requests.
 *
 * Requests are handled one after the other, as in Kafka: the next begins when the answer before it
 * is sent. Only Produce requests may follow each other while their acknowledgements are pending,
 * since what they append is appended in order anyway. So a connection holds a bounded number of
 * requests, and whoever does not read his answers is not read from.
 */
import { afterSockets, type Clock, inLaterTurn } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { STEP_MS_MAX } from "../../lib/async/pacer.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { PERCENT_PER_MS } from "../../quota/quota_managers.ts";
import type { BufferPool } from "./buffer_pool.ts";
import type { Client } from "./client.ts";
import { CloseConnectionError, logCloseReason } from "./close_reasons.ts";
import { FrameReader } from "./frame_reader.ts";
import { LeavingAnswers, type Slot } from "./response_timing.ts";
import type { RequestBuffers } from "./request_buffers.ts";
import {
  LARGE_PIECE_BYTES,
  type OutgoingResponse,
  type RequestTimes,
  ResponseStream,
  SMALL_PIECE_BYTES,
} from "./response.ts";
import { Traffic } from "./traffic.ts";
import type { Transport } from "./transport.ts";

/** How many Produce requests of one connection may wait for their acknowledgements. */
const PRODUCE_REQUESTS_IN_FLIGHT_MAX = 64;

/** After so many pieces of files that a fast reader takes, requests of others are looked for. */
const FILE_PIECES_PER_TURN = 8;

/** How long a client that sends nothing more may wait for its last answers, in milliseconds. */
const LINGER_MS_MAX = 30_000;

export { CloseConnectionError, type Transport };

/** What becomes of a request: its answer, or null where none is sent (Produce with acks=0). */
export type Outcome = OutgoingResponse | null;

/** Handles one request. `frame` is valid only until this returns. */
export type RequestProcessor = (
  frame: Uint8Array,
  start: number,
  end: number,
  client: Client,
) => Outcome | Promise<Outcome>;

export interface ConnectionOptions {
  readonly transport: Transport;
  readonly client: Client;
  readonly process: RequestProcessor;
  readonly inputPool: RequestBuffers;
  readonly outputPool: BufferPool;
  /** Whether Produce requests may follow each other: not while an answer may mute the connection. */
  readonly mayPipeline: () => boolean;
  /** Told how long requests take that have no answer. */
  readonly unanswered?: RequestTimes;
  /** Called when the client has closed its side. Null if the connection may be cleaned up now. */
  readonly paceClosing?: () => Promise<void> | null;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class Connection {
  private readonly frames: FrameReader;
  private readonly responses: ResponseStream;
  /** Requests that are not answered yet, in order. */
  private readonly slots: Slot[] = [];
  private readonly leaving: LeavingAnswers;
  /** When the requests at hand were received; 0 where the clock was not looked at yet. */
  private receivedMs = 0;
  /** Whether the requests in `slots` are Produce requests. */
  private pipelining = false;
  private writing = false;
  private closed = false;
  private draining = false;
  /** Wakes the reader when an answer has been sent. */
  private onProgress: (() => void) | null = null;
  private readonly traffic: Traffic;

  constructor(private readonly options: ConnectionOptions) {
    const { client, inputPool, clock, transport, unanswered } = options;
    this.responses = new ResponseStream(transport);
    this.leaving = new LeavingAnswers(clock, unanswered);
    this.traffic = new Traffic(clock.monotonic());
    this.frames = new FrameReader(inputPool, client);
  }

  get client(): Client {
    return this.options.client;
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
    return this.isWaiting && this.writing ? this.frames.holdsAwaitedMemory : this.frames.isAwaited;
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
        if (!this.writing) this.noteLeft();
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
    if (this.isAnswered) return;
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
    if (this.isAnswered) return true;
    return this.pipelining && this.isProduce() &&
      this.slots.length < PRODUCE_REQUESTS_IN_FLIGHT_MAX && this.options.mayPipeline();
  }

  private isProduce(): boolean {
    const { bytes, frameStart, frameEnd } = this.frames;
    return frameEnd - frameStart >= 2 &&
      ((bytes[frameStart] << 8) | bytes[frameStart + 1]) === Produce.key;
  }

  private handleFrame(): void {
    const { bytes, frameStart, frameEnd } = this.frames;
    const slot: Slot = { outcome: undefined, receivedMs: this.receivedMs };
    if (this.isAnswered) this.pipelining = this.isProduce();
    const outcome = this.options.process(bytes, frameStart, frameEnd, this.options.client);
    this.slots.push(slot);
    if (outcome instanceof Promise) {
      outcome.then((settled) => {
        this.settle(slot, settled);
        if (settled === null && !this.writing) this.noteLeft();
      }, (error) => {
        this.fail(error);
        this.close();
      });
    } else this.settle(slot, outcome);
  }

  private settle(slot: Slot, outcome: Outcome): void {
    slot.outcome = outcome;
    if (this.writing || this.closed || this.slots[0] !== slot) return;
    if (outcome === null) {
      this.leaving.add(this.slots.shift()!);
      this.progress();
    } else this.startWriting();
  }

  private startWriting(): void {
    this.writing = true;
    this.write().catch((error) => {
      this.fail(error);
      this.close();
    });
  }

  /** Sends what is answered, in order, until an answer is not ready yet. */
  private async write(): Promise<void> {
    // What is answered in the same turn leaves in the same write.
    await Promise.resolve();
    const { outputPool, clock } = this.options;
    let yieldAtMs: number | null = null;
    const next = () => this.nextResponse();
    const fill = () => this.responses.fill(piece, next);
    let piece = outputPool.lend(SMALL_PIECE_BYTES);
    try {
      while (!this.closed) {
        const length = this.counted(fill);
        if (length === 0) break;
        await this.send(piece.subarray(0, length));
        if (this.responses.isAtFile) await this.sendFiles();
        this.noteLeft();
        this.progress();
        const { isMidResponse, isAtFile } = this.responses;
        const more = isMidResponse && !isAtFile && piece.length < LARGE_PIECE_BYTES;
        if (more && outputPool.isComfortable) {
          outputPool.giveBack(piece);
          piece = outputPool.lend(LARGE_PIECE_BYTES);
        }
        if (!isMidResponse) continue;
        // A write to a socket with free buffer space completes without yielding to other sockets.
        yieldAtMs ??= clock.monotonic() + STEP_MS_MAX;
        if (clock.monotonic() < yieldAtMs) continue;
        await new Promise<void>((resolve) => afterSockets(clock, resolve));
        yieldAtMs = null;
      }
    } finally {
      outputPool.giveBack(piece);
      this.noteLeft();
      this.writing = false;
      this.progress();
    }
  }

  /** Answers put into a piece or sent; where a quota limits the client's time, this counts to it. */
  private counted(work: () => number): number {
    const { client, clock } = this.options;
    const sensor = client.sensors?.request ?? null;
    if (sensor === null) return work();
    const beganMs = clock.monotonic();
    const bytes = work();
    const endMs = clock.monotonic();
    sensor.count((endMs - beganMs) * PERCENT_PER_MS, Math.trunc(endMs));
    return bytes;
  }

  /** Sends record data from its file for as long as the connection takes it, others in between. */
  private async sendFiles(): Promise<void> {
    const sendFile = () => this.responses.sendFile();
    for (let sent = 1; !this.closed; sent++) {
      const bytes = this.counted(sendFile);
      if (bytes <= 0) return;
      this.traffic.record(bytes);
      await new Promise<void>((resolve) =>
        sent % FILE_PIECES_PER_TURN === 0
          ? afterSockets(this.options.clock, resolve)
          : inLaterTurn(resolve)
      );
    }
  }

  /** The next answer in order, if it is ready; those that are not to be sent are passed over. */
  private nextResponse(): OutgoingResponse | null {
    for (;;) {
      const outcome = this.slots[0]?.outcome;
      if (outcome === undefined) return null;
      this.leaving.add(this.slots.shift()!);
      if (outcome === null) continue;
      if (outcome.isLast) this.draining = true;
      return outcome;
    }
  }

  private noteLeft(): void {
    this.leaving.noteLeft(this.responses.isMidResponse);
  }

  private get isAnswered(): boolean {
    return this.slots.length === 0 && !this.writing;
  }

  private progress(): void {
    if (this.draining && this.isAnswered) this.close();
    const { onProgress } = this;
    this.onProgress = null;
    onProgress?.();
  }

  private async send(bytes: Uint8Array): Promise<void> {
    for (let sent = 0; sent < bytes.length;) {
      const written = await this.options.transport.write(bytes.subarray(sent));
      sent += written;
      this.traffic.record(written);
    }
  }

  /** Fulfils once every request that was taken in is answered. */
  private async answered(): Promise<void> {
    while (!this.closed && !this.isAnswered) {
      await new Promise<void>((resolve) => this.onProgress = resolve);
    }
  }

  /** Takes in nothing more; what is under way is still answered, then the connection closes. */
  drain(): void {
    this.draining = true;
    if (this.isAnswered) this.close();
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
    this.fail(new CloseConnectionError(reason));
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
