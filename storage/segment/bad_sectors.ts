/** Reads files that have bad sectors. An unreadable page then looks like any other corruption. */
import { errorCodeOf, type FileHandle } from "../../lib/fs/files.ts";

const PAGE_BYTES = 4096;

/** Unlike zeros, this cannot be mistaken for a page that a power failure left unwritten. */
const UNREADABLE_BYTE = 0xff;

/** Whether a read failed on a bad sector, or on a checksum of the file system. */
export function isBadSector(error: unknown): boolean {
  return ["EIO", "EBADMSG"].includes(errorCodeOf(error));
}

/** Which errors mark a page as unreadable, and the byte that such a page reads as. */
export interface UnreadablePages {
  isUnreadable(error: unknown): boolean;
  readonly fillByte: number;
}

const BAD_SECTORS: UnreadablePages = { isUnreadable: isBadSector, fillByte: UNREADABLE_BYTE };

function* pagesOf(target: Uint8Array, position: number): Generator<[Uint8Array, number]> {
  for (let at = 0; at < target.length;) {
    const end = at + PAGE_BYTES - (position + at) % PAGE_BYTES;
    yield [target.subarray(at, end), position + at];
    at = end;
  }
}

function isWithinPage(target: Uint8Array, position: number): boolean {
  return position % PAGE_BYTES + target.length <= PAGE_BYTES;
}

/** Like `FileHandle.readAt`, but fills unreadable pages with invalid bytes. */
export function readAround(
  file: FileHandle,
  target: Uint8Array,
  position: number,
  pages: UnreadablePages = BAD_SECTORS,
): number {
  try {
    return file.readAt(target, position);
  } catch (error) {
    if (!pages.isUnreadable(error)) throw error;
    const inFile = target.subarray(0, Math.max(0, file.size() - position));
    if (isWithinPage(inFile, position)) inFile.fill(pages.fillByte);
    else for (const [page, at] of pagesOf(inFile, position)) readAround(file, page, at, pages);
    return inFile.length;
  }
}

/** Fills `target` off the event loop. Bytes beyond the end of the file read as zeros. */
export async function loadAround(
  file: Pick<FileHandle, "readInBackground">,
  target: Uint8Array,
  position: number,
): Promise<void> {
  try {
    target.fill(0, await file.readInBackground(target, position));
  } catch (error) {
    if (!isBadSector(error)) throw error;
    if (isWithinPage(target, position)) target.fill(UNREADABLE_BYTE);
    else for (const [page, at] of pagesOf(target, position)) await loadAround(file, page, at);
  }
}
