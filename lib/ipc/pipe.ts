/** Two-way byte streams between processes, threads, or two parts of one thread. */
import { inNextIteration } from "../async/clock.ts";

export interface Pipe {
  /** Ends when either side closes the pipe. */
  readonly incoming: AsyncIterable<Uint8Array>;
  /** Queues bytes, which must not change afterward. The protocol on top must bound the queue. */
  write(bytes: Uint8Array): void;
  close(): void;
}

/** Turns pushed chunks into an iterable for one consumer. */
class ChunkQueue implements AsyncIterable<Uint8Array> {
  private chunks: Uint8Array[] = [];
  private isEnded = false;
  private wake: (() => void) | null = null;

  push(chunk: Uint8Array): void {
    if (this.isEnded) return;
    this.chunks.push(chunk);
    this.wake?.();
  }

  end(): void {
    this.isEnded = true;
    this.wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    while (this.chunks.length > 0 || !this.isEnded) {
      if (this.chunks.length === 0) await new Promise<void>((resolve) => this.wake = resolve);
      yield* this.chunks.splice(0);
    }
  }
}

/** Returns both ends of a pipe within this thread. Like a real one, it delivers bytes in a later task. */
export function memoryPipes(): [Pipe, Pipe] {
  const end = (incoming: ChunkQueue, outgoing: ChunkQueue): Pipe => ({
    incoming,
    write: (bytes) => inNextIteration(() => outgoing.push(bytes)),
    close() {
      incoming.end();
      inNextIteration(() => outgoing.end());
    },
  });
  const [a, b] = [new ChunkQueue(), new ChunkQueue()];
  return [end(a, b), end(b, a)];
}

/** A worker, or the global scope inside one. */
export interface MessageTarget {
  onmessage: ((event: MessageEvent<Uint8Array>) => void) | null;
  postMessage(message: Uint8Array, transfer: Transferable[]): void;
}

/** Returns one end of the pipe to a worker. Closing it does not affect the other end. */
export function messagePipe(target: MessageTarget): Pipe {
  const incoming = new ChunkQueue();
  target.onmessage = ({ data }) => incoming.push(data);
  return {
    incoming,
    write(bytes) {
      // Posting a view would clone its entire buffer.
      const copy = new Uint8Array(bytes);
      target.postMessage(copy, [copy.buffer]);
    },
    close: () => incoming.end(),
  };
}
