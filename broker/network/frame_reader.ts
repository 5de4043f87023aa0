/**
 * Splits a connection's byte stream into frames: an int32 size followed by that many bytes.
 * Requests are handled in the receive buffer, without a copy.
 *
 * An idle connection has only a small buffer. Announcing a size costs a client nothing, so the
 * buffer grows with the bytes that have arrived. Once these justify a buffer for the whole request,
 * reading pauses until one is free.
 */
import type { Principal } from "../../security/principal.ts";
import { free } from "./buffer_pool.ts";
import type { RequestBuffers } from "./request_buffers.ts";
import type { PendingAuthentication } from "./unauthenticated.ts";

/** The connection sent an invalid frame. */
export class FrameError extends Error {
  override name = "FrameError";
}

/** The size of an idle connection's buffer. Most consumer requests fit. */
const IDLE_BUFFER_BYTES = 512;

/** The buffer size used for throughput once a read fills the current buffer. */
const BUSY_BUFFER_BYTES = 256 * 1024;

/** The buffer size once pipelined small requests fill the idle buffer. */
const PIPELINE_BUFFER_BYTES = 4 * 1024;

/** That buffer is retained for this many reads that do not need it, because bursts vary in size. */
const SHORT_READS_MAX = 16;

/** The most that a paused connection may hold outside the pool. It is comparable to a socket buffer. */
const PAUSED_BYTES_MAX = 1024 * 1024;

/** A full buffer is replaced by one that is this many times larger. Each step costs a read and a copy. */
const GROWTH = 8;
const UNAUTHENTICATED_GROWTH = 4;

/** A request up to this many times the size of the previous one skips the steps, which keeps producers fast. */
const PREVIOUS_FRAME_FACTOR = 2;

const LENGTH_BYTES = 4;

/** The start of a TLS handshake (record type 22, version 3.1), as it appears in the size field. */
const TLS_HANDSHAKE = 0x160301;

/** The current maximum request size, and the config key that sets it. */
export interface RequestLimits {
  readonly requestBytesMax: number;
  readonly requestBytesKey: string;
  readonly principal?: Principal;
  readonly host?: string;
  /** If set, buffers are charged to it and are not borrowed from the pool. */
  readonly pendingAuthentication?: PendingAuthentication | null;
}

export class FrameReader {
  private readonly idleBuffer = new Uint8Array(IDLE_BUFFER_BYTES);
  private buffer: Uint8Array = this.idleBuffer;
  private isBorrowed = false;
  /** The size of the last request that did not fit the idle buffer. */
  private previousFrameBytes = 0;
  /** The bytes that are received but not yet consumed are `buffer[start..end]`. */
  private start = 0;
  private end = 0;
  /** The number of consecutive reads that would not have filled the idle buffer. */
  private shortReads = 0;
  private awaitsMemory = false;
  /** The bounds in `bytes` of the request that `next` found. */
  frameStart = 0;
  frameEnd = 0;

  constructor(
    private readonly pool: RequestBuffers,
    private readonly limits: RequestLimits,
  ) {}

  /** The buffer that holds the request that `next` found. Valid until `readBuffer` is called. */
  get bytes(): Uint8Array {
    return this.buffer;
  }

  /** Connections that have already delivered a large request do not queue with those that never have. */
  get group(): string {
    const { principal, host } = this.limits;
    return `${this.previousFrameBytes > 0} ${host} ${principal?.type}:${principal?.name}`;
  }

  /** Whether a request is partially received. */
  get isMidFrame(): boolean {
    return this.end > this.start;
  }

  /** Whether a partially received request holds memory that other connections wait for. */
  get isBlockingOthers(): boolean {
    return this.isMidFrame && !this.awaitsMemory && this.holdsContendedMemory;
  }

  get holdsContendedMemory(): boolean {
    return this.isBorrowed && this.pool.isContended(this.buffer);
  }

  /**
   * Advances to the next complete request, or returns false if there is none. Throws `FrameError`
   * if the size is invalid.
   */
  next(): boolean {
    const length = this.announcedLength();
    if (length < 0 || this.end - this.start < LENGTH_BYTES + length) return false;
    this.frameStart = this.start + LENGTH_BYTES;
    this.frameEnd = this.frameStart + length;
    this.start = this.frameEnd;
    if (length > IDLE_BUFFER_BYTES) this.previousFrameBytes = length;
    return true;
  }

  /** Returns the size of the next frame, or -1 if it has not arrived yet. */
  private announcedLength(): number {
    const { buffer, start } = this;
    if (this.end - start < LENGTH_BYTES) return -1;
    const length = (buffer[start] << 24) | (buffer[start + 1] << 16) | (buffer[start + 2] << 8) |
      buffer[start + 3];
    const { requestBytesMax, requestBytesKey } = this.limits;
    if (length < 0 || length > requestBytesMax) {
      if (length >>> 8 === TLS_HANDSHAKE) {
        throw new FrameError(
          "the client started a TLS handshake on a listener without TLS; check its " +
            "security.protocol",
        );
      }
      throw new FrameError(
        `invalid receive: request size of ${length} bytes is not between 0 and ` +
          `${requestBytesMax} (${requestBytesKey})`,
      );
    }
    return length;
  }

  /**
   * Returns the buffer for the next read, waiting for memory if necessary. Throws `FrameError` if
   * the size is invalid.
   */
  readBuffer(): Uint8Array | Promise<Uint8Array> {
    return this.ensureCapacity()?.then(() => this.free) ?? this.free;
  }

  private get free(): Uint8Array {
    return this.end === 0 ? this.buffer : this.buffer.subarray(this.end);
  }

  /** Records that `bytes` were read into the result of `readBuffer`. */
  received(bytes: number): void {
    this.shortReads = bytes < IDLE_BUFFER_BYTES ? this.shortReads + 1 : 0;
    this.end += bytes;
  }

  private ensureCapacity(): Promise<void> | undefined {
    if (this.buffer !== this.idleBuffer && !this.isMidFrame) {
      const shortReadsMax = this.buffer.length === PIPELINE_BUFFER_BYTES ? SHORT_READS_MAX : 0;
      const isBusy = this.isBorrowed && this.shortReads <= shortReadsMax && this.pool.hasHeadroom;
      if (!isBusy || this.buffer.length > BUSY_BUFFER_BYTES) this.release();
    }
    const isFull = this.end === this.buffer.length && this.isBorrowed;
    const isPipelining = this.buffer === this.idleBuffer && this.end === IDLE_BUFFER_BYTES &&
      this.start > 0 && !this.limits.pendingAuthentication;
    const frameBytes = LENGTH_BYTES + Math.max(0, this.announcedLength());
    if (this.start > 0) {
      if (this.isMidFrame) this.buffer.copyWithin(0, this.start, this.end);
      this.end -= this.start;
      this.start = 0;
    }
    if (frameBytes > this.buffer.length) {
      const { pendingAuthentication } = this.limits;
      if (pendingAuthentication) return this.growUnauthenticated(frameBytes, pendingAuthentication);
      if (this.growPartially(frameBytes)) return undefined;
    }
    if (!(isFull || isPipelining) || !this.pool.hasHeadroom) return this.grow(frameBytes);
    return this.grow(Math.max(frameBytes, isFull ? BUSY_BUFFER_BYTES : PIPELINE_BUFFER_BYTES));
  }

  private growUnauthenticated(
    frameBytes: number,
    pending: PendingAuthentication,
  ): Promise<void> | undefined {
    if (this.end < this.buffer.length) return undefined;
    const bytes = Math.min(frameBytes, this.end * UNAUTHENTICATED_GROWTH);
    const grow = () => this.moveTo(new Uint8Array(bytes), false);
    const delay = pending.charge(bytes);
    if (delay === null) grow();
    return delay?.then(grow);
  }

  /**
   * Grows the buffer for more of a frame without reserving all of it. Returns false if the caller
   * should reserve it.
   */
  private growPartially(frameBytes: number): boolean {
    const receivedBytes = this.end;
    const allowedBytes = Math.max(
      receivedBytes * GROWTH,
      this.previousFrameBytes * PREVIOUS_FRAME_FACTOR,
    );
    if (frameBytes <= allowedBytes) return false;
    if (receivedBytes < this.buffer.length) return true;
    const partial = this.pool.borrowPartial(receivedBytes * GROWTH);
    if (partial !== null) this.moveTo(partial);
    return partial !== null;
  }

  /** Moves the unconsumed bytes into a buffer of at least `bytes`. */
  private grow(bytes: number): Promise<void> | undefined {
    if (bytes <= this.buffer.length) return undefined;
    const oldBuffer = this.isBorrowed ? this.buffer : null;
    const borrowed = this.pool.borrow(bytes, oldBuffer, this);
    if (!(borrowed instanceof Promise)) {
      this.moveTo(borrowed);
      return undefined;
    }
    this.awaitsMemory = true;
    return borrowed.then((buffer) => {
      this.awaitsMemory = false;
      this.moveTo(buffer);
    });
  }

  private moveTo(buffer: Uint8Array, isBorrowed = true): void {
    buffer.set(this.buffer.subarray(this.start, this.end));
    this.end -= this.start;
    this.start = 0;
    this.replaceBuffer(buffer, isBorrowed);
  }

  private replaceBuffer(buffer: Uint8Array, isBorrowed: boolean): void {
    if (this.isBorrowed) this.pool.release(this.buffer);
    else if (this.buffer !== this.idleBuffer) free(this.buffer);
    this.buffer = buffer;
    this.isBorrowed = isBorrowed;
  }

  /** Switches to the idle buffer if the unconsumed bytes fit. Called before reading is paused. */
  shrink(): void {
    if (this.buffer === this.idleBuffer || this.end - this.start > IDLE_BUFFER_BYTES) return;
    this.moveTo(this.idleBuffer, false);
  }

  /** Like `shrink`, but also gives a borrowed buffer back if the start of later requests is in it. */
  returnBuffer(): void {
    this.shrink();
    const bytes = this.end - this.start;
    if (this.isBorrowed && bytes <= PAUSED_BYTES_MAX) this.moveTo(new Uint8Array(bytes), false);
  }

  /** Releases a borrowed buffer and discards its contents. */
  release(): void {
    this.replaceBuffer(this.idleBuffer, false);
    this.start = 0;
    this.end = 0;
  }
}
