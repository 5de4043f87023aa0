/**
 * Zero-copy transfer from a file to a TCP connection, using `sendfile(2)` on Linux. The socket is
 * non-blocking: if it is full or has failed, nothing is sent, and the caller falls back to the
 * connection's `write`, which waits or reports the error.
 */
import { linuxLibc } from "../os/libc.ts";

const offset = new BigInt64Array(1);

/** Whether this system supports `sendFile`. */
export function canSendFiles(): boolean {
  return linuxLibc() !== null;
}

/**
 * Sends part of a file to a connection, both given as descriptors. Returns the number of bytes
 * sent, which is 0 if the socket buffer is full or the call fails.
 */
export function sendFile(
  connection: number,
  file: number,
  position: number,
  length: number,
): number {
  const library = linuxLibc();
  if (library === null) return 0;
  offset[0] = BigInt(position);
  const sent = library.sendfile(connection, file, new Uint8Array(offset.buffer), BigInt(length));
  return Math.max(0, Number(sent));
}
