/**
 * Takes the CopyData messages out of the server's bytes before they reach the driver, which would
 * buffer each message whole, however large it is.
 */
import { Buffer } from "node:buffer";

const COPY_DATA = 0x64;
/** The type, and a length that counts its own four bytes. */
const HEADER_BYTES = 5;

/** Yields a buffer to have it filled, or a number of bytes to skip. It must consume the entire message. */
export type Assembly<T = void> = Generator<Buffer | number, T, void>;

export interface CopyReceiver {
  /** Receives a message that arrived in one read. */
  push(message: Buffer): void;
  /** Receives any other message. */
  assemble(length: number): Assembly;
}

export class CopySplitter {
  /** While it is null, the driver gets all messages. */
  receiver: CopyReceiver | null = null;
  private headerBytes = 0;
  private isCopyData = false;
  /** The unread bytes of the current message. Within the header, it accumulates the length. */
  private remaining = 0;
  private assembly: Assembly | null = null;
  /** The assembly's current request: where its bytes go, and how many are missing. */
  private target: Buffer | null = null;
  private missing = 0;

  constructor(private readonly forward: (bytes: Buffer) => void) {}

  /** Throws the receiver's errors, after which the connection is unusable. */
  write(chunk: Buffer): void {
    let unforwarded = 0;
    for (let at = 0; at < chunk.length;) {
      if (this.headerBytes === 0) {
        this.isCopyData = chunk[at] === COPY_DATA && this.receiver !== null;
        if (this.isCopyData && unforwarded < at) this.forward(chunk.subarray(unforwarded, at));
      }
      at = this.readHeader(chunk, at);
      if (this.headerBytes === HEADER_BYTES) {
        const end = Math.min(chunk.length, at + this.remaining);
        if (this.isCopyData) this.readCopyData(chunk.subarray(at, end));
        this.remaining -= end - at;
        if (this.remaining === 0) this.headerBytes = 0;
        at = end;
      }
      if (this.isCopyData) unforwarded = at;
    }
    if (unforwarded < chunk.length) this.forward(chunk.subarray(unforwarded));
  }

  private readHeader(chunk: Buffer, at: number): number {
    for (; this.headerBytes < HEADER_BYTES && at < chunk.length; at++) {
      if (this.headerBytes++ > 0) this.remaining = this.remaining * 256 + chunk[at];
      if (this.headerBytes === HEADER_BYTES) this.remaining -= HEADER_BYTES - 1;
    }
    if (this.remaining < 0) throw new Error("the server sent a message of invalid length");
    return at;
  }

  private readCopyData(bytes: Buffer): void {
    if (this.assembly === null && bytes.length === this.remaining) {
      return this.receiver!.push(bytes);
    }
    const assembly = this.assembly ??= this.receiver!.assemble(this.remaining);
    for (let at = 0;;) {
      const count = Math.min(this.missing, bytes.length - at);
      this.target?.set(bytes.subarray(at, at + count), this.target.length - this.missing);
      at += count;
      this.missing -= count;
      if (this.missing > 0) return;
      const request = assembly.next();
      if (request.done) break;
      const { value } = request;
      this.target = typeof value === "number" ? null : value;
      this.missing = typeof value === "number" ? value : value.length;
    }
    this.assembly = this.target = null;
  }
}

export function* readBytes(length: number): Assembly<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  yield bytes;
  return bytes;
}
