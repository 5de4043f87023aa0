/** An in-memory transport. The test acts as the client. */
import { decode } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { ResponseHeader } from "../../protocol/headers.ts";
import type { Transport } from "../network/connection.ts";

export class FakeTransport implements Transport {
  /** One entry per write. */
  readonly writes: Uint8Array[] = [];
  closed = false;
  /** While set, writes block as if the client had stopped reading. */
  stalled = false;
  private incoming: Uint8Array[] = [];
  private ended = false;
  private onRead: (() => void) | null = null;
  private onWrite: (() => void) | null = null;
  /** The number of bytes that the server has read. */
  bytesRead = 0;

  /** Sends bytes from the client. */
  deliver(...chunks: Uint8Array[]): void {
    this.incoming.push(...chunks);
    this.onRead?.();
  }

  /** Closes the client's side. */
  end(): void {
    this.ended = true;
    this.onRead?.();
  }

  /** Unblocks writes. */
  resume(): void {
    this.stalled = false;
    this.onWrite?.();
  }

  async read(target: Uint8Array): Promise<number | null> {
    while (this.incoming.length === 0 && !this.ended && !this.closed) {
      await new Promise<void>((resolve) => this.onRead = resolve);
    }
    if (this.closed) throw new Error("read from a closed connection");
    const [chunk] = this.incoming;
    if (chunk === undefined) return null;
    const length = Math.min(chunk.length, target.length);
    target.set(chunk.subarray(0, length));
    if (length === chunk.length) this.incoming.shift();
    else this.incoming[0] = chunk.subarray(length);
    this.bytesRead += length;
    return length;
  }

  async write(bytes: Uint8Array): Promise<number> {
    while (this.stalled && !this.closed) {
      await new Promise<void>((resolve) => this.onWrite = resolve);
    }
    if (this.closed) throw new Error("write to a closed connection");
    this.writes.push(bytes.slice());
    return bytes.length;
  }

  close(): void {
    this.closed = true;
    this.onRead?.();
    this.onWrite?.();
  }

  /** The correlation IDs of the responses in each write. No response may span writes. */
  get responses(): number[][] {
    return this.writes.map((bytes) => {
      const ids: number[] = [];
      const view = new DataView(bytes.buffer);
      for (let at = 0; at < bytes.length; at += 4 + view.getInt32(at)) {
        ids.push(decode(ResponseHeader, 0, new Reader(bytes, at + 4)).correlationId);
      }
      return ids;
    });
  }
}
