/**
 * Buffers that connections borrow while they receive or send. An idle connection holds none, so
 * thousands of them use little memory.
 */

/**
 * The size classes, in bytes. Larger buffers are allocated at their exact size and are not pooled.
 */
const SIZES = [4 << 10, 16 << 10, 32 << 10, 64 << 10, 256 << 10, 1 << 20];

/** The maximum total size of the buffers that are retained for reuse. */
const POOLED_BYTES_MAX = 16 * 1024 * 1024;

interface SizeClass {
  readonly bytes: number;
  readonly free: Uint8Array[];
  /** The minimum length of `free` since the last `trim`. That many buffers were not needed. */
  unused: number;
}

export class BufferPool {
  private readonly classes: SizeClass[] = SIZES.map((bytes) => ({ bytes, free: [], unused: 0 }));
  private pooledBytes = 0;
  private lentBytes = 0;

  /**
   * While at most `headroomBytes` are lent, borrowers may take more than they need, for throughput.
   */
  constructor(private readonly headroomBytes: number) {}

  /** The number of bytes currently lent. */
  get size(): number {
    return this.lentBytes;
  }

  get hasHeadroom(): boolean {
    return this.lentBytes <= this.headroomBytes;
  }

  /** Returns a buffer of at least `bytes`. Its contents are arbitrary. */
  lend(bytes: number): Uint8Array {
    const sizeClass = this.classes.find((each) => each.bytes >= bytes);
    const pooled = sizeClass?.free.pop();
    if (pooled !== undefined) {
      this.pooledBytes -= pooled.length;
      sizeClass!.unused = Math.min(sizeClass!.unused, sizeClass!.free.length);
    }
    const buffer = pooled ?? new Uint8Array(sizeClass?.bytes ?? bytes);
    this.lentBytes += buffer.length;
    return buffer;
  }

  /** Returns a borrowed buffer to the pool. The caller must not use it afterward. */
  release(buffer: Uint8Array): void {
    this.lentBytes -= buffer.length;
    const sizeClass = this.classes.find(({ bytes }) => bytes === buffer.length);
    if (sizeClass === undefined || this.pooledBytes + buffer.length > POOLED_BYTES_MAX) {
      return free(buffer);
    }
    sizeClass.free.push(buffer);
    this.pooledBytes += buffer.length;
  }

  /** Frees the buffers that have not been needed since the last call. */
  trim(): void {
    for (const sizeClass of this.classes) {
      for (const buffer of sizeClass.free.splice(0, sizeClass.unused)) {
        this.pooledBytes -= buffer.length;
        free(buffer);
      }
      sizeClass.unused = sizeClass.free.length;
    }
  }
}

/**
 * Frees a buffer immediately. V8 would wait for its next full garbage collection, which may be
 * hours away.
 */
export function free(buffer: Uint8Array): void {
  (buffer.buffer as ArrayBuffer).transfer(0);
}
