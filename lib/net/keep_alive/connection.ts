/**
 * One connection to an HTTP server. Unlike `node:http`, it reads a body directly into the caller's
 * buffer: a buffer per read would triple the CPU time, and hold about 70 MiB until it is collected.
 */
import { asBuffer } from "../../bytes.ts";
import type { Socket } from "../sockets.ts";
import { closeSocket } from "../../tls/tls_stream.ts";

const LINE_FEED = 0x0a;

export const incompleteResponse = (): Error => new Error("the response is incomplete");

export class HttpConnection {
  /** Called after each completed read and write. */
  onProgress: (() => void) | null = null;
  private readonly buffer: Uint8Array;
  /** The part of `buffer` that was received but not yet consumed. */
  private unread: Uint8Array = new Uint8Array(0);
  private filling: Promise<boolean> | null = null;

  /** `plain` is the TCP connection under `socket`. */
  constructor(private readonly socket: Socket, readonly plain: Deno.TcpConn, lineBytesMax: number) {
    this.buffer = new Uint8Array(lineBytesMax);
  }

  get hasUnread(): boolean {
    return this.unread.length > 0;
  }

  /** Buffers more input, and returns false at its end. Concurrent callers share one read. */
  fill(): Promise<boolean> {
    return this.filling ??= this.readMore().finally(() => this.filling = null);
  }

  private async readMore(): Promise<boolean> {
    const { length } = this.unread;
    if (length === this.buffer.length) throw new Error(`a line is longer than ${length} bytes`);
    this.buffer.set(this.unread);
    const read = await this.socket.read(this.buffer.subarray(length));
    this.unread = this.buffer.subarray(0, length + (read ?? 0));
    this.onProgress?.();
    return read !== null;
  }

  /** Returns the next line without its line ending. */
  async readLine(): Promise<string> {
    while (!this.unread.includes(LINE_FEED)) {
      if (!await this.fill()) throw incompleteResponse();
    }
    const end = this.unread.indexOf(LINE_FEED);
    const line = asBuffer(this.unread).toString("latin1", 0, end);
    this.unread = this.unread.subarray(end + 1);
    return line.replace(/\r$/, "");
  }

  /** Fills `target`, and returns its length, or less if the input ends first. */
  async readInto(target: Uint8Array): Promise<number> {
    let length = Math.min(target.length, this.unread.length);
    target.set(this.unread.subarray(0, length));
    this.unread = this.unread.subarray(length);
    while (length < target.length) {
      const read = await this.socket.read(target.subarray(length));
      if (read === null) break;
      length += read;
      this.onProgress?.();
    }
    return length;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let sent = 0; sent < bytes.length;) {
      sent += await this.socket.write(bytes.subarray(sent));
      this.onProgress?.();
    }
  }

  close(): void {
    closeSocket(this.socket);
  }
}
