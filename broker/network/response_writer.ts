/** Sends the responses of one connection in request order, and records the total time of each request. */
import { afterIoPoll, type Clock, inNextIteration } from "../../lib/async/clock.ts";
import { STEP_MS_MAX } from "../../lib/async/scheduler.ts";
import { PERCENT_PER_MS } from "../../quota/quota_managers.ts";
import type { BufferPool } from "./buffer_pool.ts";
import type { Client } from "./client.ts";
import {
  LARGE_CHUNK_BYTES,
  type OutgoingResponse,
  type RequestTimes,
  ResponseStream,
  SMALL_CHUNK_BYTES,
} from "./response.ts";
import type { Traffic } from "./traffic.ts";
import type { Transport } from "./transport.ts";
import { Deferred, type Eventual, type MaybePromise } from "../../lib/async/maybe_promise.ts";

/** A fast consumer gets this many file chunks before other sockets are polled. */
const FILE_CHUNKS_PER_ITERATION = 8;

const RESOLVED = Promise.resolve();

/** The result of a request: its response, or null if none is sent (Produce with acks=0). */
export type Outcome = OutgoingResponse | null;

interface PendingRequest {
  /** Undefined while the request is being handled. */
  outcome: Outcome | undefined;
  deferred: Deferred<Outcome> | null;
  /** When the request was received, on the monotonic clock. */
  readonly receivedMs: number;
}

export interface ResponseWriterOptions {
  readonly transport: Transport;
  readonly client: Client;
  readonly outputPool: BufferPool;
  /** Records the total time of requests that have no response. */
  readonly noResponseTimes?: RequestTimes;
  readonly clock: Clock;
}

/** The connection that a writer belongs to. */
export interface ResponseWriterOwner {
  readonly isClosed: boolean;
  /** Called when a chunk has been sent, a request has completed, or the writer has stopped writing. */
  progress(): void;
  /** Called before the writer sends a response after which the connection must close. */
  drain(): void;
  /** Called if a handler rejects or a write fails. */
  abort(error: unknown): void;
}

export class ResponseWriter {
  private readonly stream: ResponseStream;
  /** Requests whose responses have not started yet, in order. The connection bounds their number. */
  private readonly pending: PendingRequest[] = [];
  /** Requests that have left `pending`, but whose total time is not recorded yet, in order. */
  private readonly sending: PendingRequest[] = [];
  /** The pending requests whose outcomes the next microtask evaluates. */
  private readonly deferred: PendingRequest[] = [];
  private writing = false;

  constructor(
    private readonly options: ResponseWriterOptions,
    private readonly traffic: Traffic,
    private readonly owner: ResponseWriterOwner,
  ) {
    this.stream = new ResponseStream(options.transport);
  }

  get pendingCount(): number {
    return this.pending.length;
  }

  get isWriting(): boolean {
    return this.writing;
  }

  /** Whether every request has completed and its response has been sent. */
  get isIdle(): boolean {
    return this.pending.length === 0 && !this.writing;
  }

  /** Queues the outcome of the next request. It is sent after those of all earlier requests. */
  add(outcome: Eventual<Outcome>, receivedMs: number): void {
    const request: PendingRequest = { outcome: undefined, deferred: null, receivedMs };
    this.pending.push(request);
    if (!(outcome instanceof Deferred)) return this.settle(request, outcome);
    request.deferred = outcome;
    if (this.deferred.push(request) === 1) RESOLVED.then(() => this.evaluateDeferred());
  }

  private evaluateDeferred(): void {
    try {
      for (const request of this.deferred.splice(0)) {
        const { evaluate } = request.deferred!;
        request.deferred = null;
        this.settle(request, evaluate());
      }
    } catch (error) {
      this.owner.abort(error);
    }
  }

  private settle(request: PendingRequest, outcome: MaybePromise<Outcome>): void {
    if (!(outcome instanceof Promise)) return this.complete(request, outcome);
    outcome.then((resolvedOutcome) => {
      this.complete(request, resolvedOutcome);
      if (resolvedOutcome === null && !this.writing) this.recordTimes();
    }, (error) => this.owner.abort(error));
  }

  /** Records the total time of all requests that are complete, reading the clock only once. */
  recordTimes(): void {
    const count = this.sending.length - (this.stream.isMidResponse ? 1 : 0);
    if (count <= 0) return;
    const nowMs = this.options.clock.monotonic();
    for (let i = 0; i < count; i++) {
      const { outcome, receivedMs } = this.sending.shift()!;
      const times = outcome === null ? this.options.noResponseTimes : outcome?.counts;
      times?.took(nowMs - receivedMs);
    }
  }

  private complete(request: PendingRequest, outcome: Outcome): void {
    request.outcome = outcome;
    if (this.writing || this.owner.isClosed || this.pending[0] !== request) return;
    // Later requests may have completed before this one.
    while (this.pending[0]?.outcome === null) this.sending.push(this.pending.shift()!);
    if (this.pending[0]?.outcome === undefined) return this.owner.progress();
    this.writing = true;
    this.write().catch((error) => this.owner.abort(error));
  }

  /** Sends responses in order, until it reaches a request that is still being handled. */
  private async write(): Promise<void> {
    // Responses that complete in the same event loop iteration share one write.
    await RESOLVED;
    const { outputPool, clock, transport } = this.options;
    let yieldAtMs: number | null = null;
    const next = () => this.nextResponse();
    const fill = () => this.stream.fill(chunk, next);
    let chunk = outputPool.lend(SMALL_CHUNK_BYTES);
    try {
      while (!this.owner.isClosed) {
        let length = this.chargeToQuota(fill);
        if (length === 0) {
          if (!this.stream.isMidResponse) break;
          length = await this.stream.fillFromDisk(chunk);
          if (this.owner.isClosed) break;
        }
        for (let sent = 0; sent < length;) {
          const written = await transport.write(chunk.subarray(sent, length));
          sent += written;
          this.traffic.record(written);
        }
        if (this.stream.isAtFile) await this.sendFiles();
        this.recordTimes();
        this.owner.progress();
        const { isMidResponse, isAtFile } = this.stream;
        const needsLargerChunk = isMidResponse && !isAtFile && chunk.length < LARGE_CHUNK_BYTES;
        if (needsLargerChunk && outputPool.hasHeadroom) {
          outputPool.release(chunk);
          chunk = outputPool.lend(LARGE_CHUNK_BYTES);
        }
        if (!isMidResponse) continue;
        // A write to a socket with free buffer space completes without yielding to other sockets.
        yieldAtMs ??= clock.monotonic() + STEP_MS_MAX;
        if (clock.monotonic() < yieldAtMs) continue;
        await new Promise<void>((resolve) => afterIoPoll(clock, resolve));
        yieldAtMs = null;
      }
    } finally {
      outputPool.release(chunk);
      this.recordTimes();
      this.writing = false;
      this.owner.progress();
    }
  }

  /** Returns the next response if it is ready, skipping requests that have none. */
  private nextResponse(): OutgoingResponse | null {
    for (;;) {
      const outcome = this.pending[0]?.outcome;
      if (outcome === undefined) return null;
      this.sending.push(this.pending.shift()!);
      if (outcome === null) continue;
      if (outcome.isLast) this.owner.drain();
      return outcome;
    }
  }

  /** Runs `work` and charges its duration to the client's request quota, if it has one. */
  private chargeToQuota(work: () => number): number {
    const { client, clock } = this.options;
    const sensor = client.sensors?.request ?? null;
    if (sensor === null) return work();
    const startMs = clock.monotonic();
    const bytes = work();
    const endMs = clock.monotonic();
    sensor.count((endMs - startMs) * PERCENT_PER_MS, Math.trunc(endMs));
    return bytes;
  }

  /** Sends records with sendfile while the socket accepts them, yielding between chunks. */
  private async sendFiles(): Promise<void> {
    const sendFile = () => this.stream.sendFile();
    for (let chunks = 1; !this.owner.isClosed; chunks++) {
      const bytes = this.chargeToQuota(sendFile);
      if (bytes <= 0) return;
      this.traffic.record(bytes);
      await new Promise<void>((resolve) =>
        chunks % FILE_CHUNKS_PER_ITERATION === 0
          ? afterIoPoll(this.options.clock, resolve)
          : inNextIteration(resolve)
      );
    }
  }
}
