/** How many bytes a connection has transferred, and since when it has been idle. */
export class Traffic {
  /** The total bytes received and sent. */
  bytes = 0;
  private isActive = true;

  constructor(private idleSinceMs: number) {}

  /** Does not read the clock, because it is called for every read and write. */
  record(bytes: number): void {
    this.bytes += bytes;
    this.isActive = true;
  }

  /**
   * Returns when the connection became idle, on the monotonic clock. It is only as precise as the
   * interval between calls.
   */
  idleSince(nowMs: number): number {
    if (this.isActive) this.idleSinceMs = nowMs;
    this.isActive = false;
    return this.idleSinceMs;
  }
}
