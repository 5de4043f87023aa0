/** Files in `/proc`, which the runtime keeps from programs without all permissions. */
import { concatenate } from "../bytes.ts";
import { libc, linuxLibc } from "./libc.ts";

/** What is read of such a file at one time, and altogether, in bytes. */
const READ_BYTES = 4096;
const READ_BYTES_MAX = 256 * 1024;
const READ_ONLY = 0;

/** `statx(2)`: paths begin in the working directory; the size, and where in the answer it stands. */
const AT_FDCWD = -100;
const STATX_SIZE = 0x200;
const STATX_BYTES = 256;
const SIZE_AT = 40;

const encoder = new TextEncoder();

/** The beginning of a file; null where there is none, or no such thing on this system. */
export function readProcFile(path: string): string | null {
  const linux = linuxLibc();
  const file = linux?.open(encoder.encode(`${path}\0`), READ_ONLY) ?? -1;
  if (linux === null || file < 0) return null;
  const pieces: Uint8Array[] = [];
  let length: number;
  do {
    const bytes = new Uint8Array(READ_BYTES);
    length = Number(linux.read(file, bytes, BigInt(READ_BYTES)));
    if (length > 0) pieces.push(bytes.subarray(0, length));
  } while (length > 0 && pieces.length * READ_BYTES < READ_BYTES_MAX);
  libc()!.close(file);
  return length < 0 ? null : new TextDecoder().decode(concatenate(pieces));
}

/** The size that the system gives a file or directory, in bytes; null where it cannot be asked. */
export function procFileSize(path: string): number | null {
  const answer = new Uint8Array(STATX_BYTES);
  const statx = linuxLibc()?.statx;
  if (!statx || statx(AT_FDCWD, encoder.encode(`${path}\0`), 0, STATX_SIZE, answer) !== 0) {
    return null;
  }
  return Number(new DataView(answer.buffer).getBigUint64(SIZE_AT, true));
}
