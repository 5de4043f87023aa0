/**
 * From a file to a TCP connection without a copy in this process: `sendfile(2)`, on Linux. The socket
 * never blocks: when it is full, or fails, nothing is taken, and the connection's own `write` waits or
 * tells why.
 */
import { linuxLibc } from "../os/libc.ts";

const offset = new BigInt64Array(1);

/** Whether this system can send files so. */
export function canSendFiles(): boolean {
  return linuxLibc() !== null;
}

/**
 * Sends part of an open file to a connection, both by their descriptors. Returns how many bytes were
 * taken; 0 where the connection takes none at present, or one of both has failed.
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
