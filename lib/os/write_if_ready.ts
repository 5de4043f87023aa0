/** Writes to a descriptor that other processes share, and that therefore cannot be made nonblocking. */
import { linuxLibc } from "./libc.ts";

/** A pipe that polls as writable accepts this many bytes without blocking. */
const PIPE_BUF = 4096;
const POLLOUT = 4;

/** Whether a write would block. Outside Linux, this is unknown and returns false. */
export function isStalled(descriptor: number): boolean {
  return linuxLibc()?.poll(new Int32Array([descriptor, POLLOUT]), 1n, 0) === 0;
}

/** Writes as much as the descriptor accepts immediately. Outside Linux, writes nothing. */
export function writeIfReady(descriptor: number, bytes: Uint8Array): void {
  for (let done = 0; done < bytes.length;) {
    const linux = linuxLibc();
    if (linux === null || isStalled(descriptor)) return;
    const chunk = bytes.slice(done, done + PIPE_BUF);
    const written = Number(linux.write(descriptor, chunk, BigInt(chunk.length)));
    if (written <= 0) return;
    done += written;
  }
}
