/** A minimal connection that sends and receives frames, with one buffer and no timers. */

const LENGTH_BYTES = 4;
const INITIAL_BUFFER_BYTES = 64 * 1024;

export class RawConnection {
  private buffer = new Uint8Array(0);
  /** `buffer[start..end]` holds the bytes that were received but not yet returned. */
  private start = 0;
  private end = 0;

  private constructor(readonly socket: Deno.TcpConn) {}

  static async connect(port: number): Promise<RawConnection> {
    const socket = await Deno.connect({ hostname: "127.0.0.1", port });
    socket.setNoDelay(true);
    return new RawConnection(socket);
  }

  async send(bytes: Uint8Array): Promise<void> {
    let sent = await this.socket.write(bytes);
    while (sent < bytes.length) sent += await this.socket.write(bytes.subarray(sent));
  }

  /**
   * Returns the next response without its length prefix. The result is valid until the next call.
   * Throws if the connection closes.
   */
  async receive(): Promise<Uint8Array> {
    await this.fill(LENGTH_BYTES);
    const { buffer, start } = this;
    const length = new DataView(buffer.buffer).getInt32(start);
    await this.fill(LENGTH_BYTES + length);
    const bodyStart = this.start + LENGTH_BYTES;
    this.start = bodyStart + length;
    return this.buffer.subarray(bodyStart, this.start);
  }

  /** Reads until at least `bytes` bytes are buffered. */
  private async fill(bytes: number): Promise<void> {
    while (this.end - this.start < bytes) {
      this.ensureCapacity(bytes);
      const read = await this.socket.read(this.buffer.subarray(this.end));
      if (read === null) throw new Error("the broker closed the connection");
      this.end += read;
    }
  }

  /** Moves the buffered bytes to the front, and grows the buffer if it cannot hold `bytes`. */
  private ensureCapacity(bytes: number): void {
    if (this.start + bytes <= this.buffer.length && this.end < this.buffer.length) return;
    const buffered = this.buffer.subarray(this.start, this.end);
    if (bytes > this.buffer.length) {
      this.buffer = new Uint8Array(Math.max(INITIAL_BUFFER_BYTES, bytes * 2));
    }
    this.buffer.set(buffered);
    this.start = 0;
    this.end = buffered.length;
  }

  close(): void {
    this.socket.close();
  }
}
