/** Reads small files that may be damaged, and encodes content with a checksum. */
import { crc32c } from "../lib/crypto/crc32c.ts";
import { errorCodeOf, type FileSystem } from "../lib/fs/files.ts";

/** A bad sector, or a checksum or structure error that the file system found. */
const UNREADABLE_CODES = ["EIO", "EBADMSG", "EUCLEAN"];

/** Whether a read failed because the data is lost, as opposed to a permission or a limit. */
export function isUnreadable(error: unknown): boolean {
  return UNREADABLE_CODES.includes(errorCodeOf(error));
}

/** Returns a file's content, or null if it is missing or unreadable. */
export function tryReadFile(files: FileSystem, path: string): Uint8Array | null {
  try {
    return files.exists(path) ? files.readFile(path) : null;
  } catch (error) {
    if (isUnreadable(error)) return null;
    throw error;
  }
}

/** Like `tryReadFile`, but off the event loop. */
export async function tryReadInBackground(
  files: FileSystem,
  path: string,
): Promise<Uint8Array | null> {
  try {
    if (!files.exists(path)) return null;
    const file = files.openRead(path);
    try {
      const bytes = new Uint8Array(file.size());
      return bytes.subarray(0, await file.readInBackground(bytes, 0));
    } finally {
      file.close();
    }
  } catch (error) {
    if (isUnreadable(error)) return null;
    throw error;
  }
}

const checksumOf = (text: string): string =>
  (crc32c(new TextEncoder().encode(text)) >>> 0).toString(16).padStart(8, "0");

/** Encodes one line of text after its CRC-32C. */
export function encodeChecked(line: string): Uint8Array {
  return new TextEncoder().encode(`${checksumOf(line)} ${line}\n`);
}

/** Returns the line of `encodeChecked`, or null if it is damaged. Later lines are ignored. */
export function decodeChecked(bytes: Uint8Array | null): string | null {
  const match = bytes && /^(\w{8}) (.*)\n/.exec(new TextDecoder().decode(bytes));
  return match !== null && match[1] === checksumOf(match[2]) ? match[2] : null;
}
