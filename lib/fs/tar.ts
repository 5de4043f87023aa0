/** Writes POSIX ustar archives of small in-memory files, without directory entries. */
import { concatenate } from "../bytes.ts";

const BLOCK_BYTES = 512;

/** The offset and length of each header field, in bytes. */
const NAME = [0, 100] as const;
const MODE = [100, 8] as const;
const OWNER = [108, 8] as const;
const GROUP = [116, 8] as const;
const SIZE = [124, 12] as const;
const TIME = [136, 12] as const;
const CHECKSUM = [148, 8] as const;
const TYPE = [156, 1] as const;
const MAGIC = [257, 8] as const;

export interface TarFile {
  /** At most 100 bytes, with `/` as the directory separator. */
  readonly name: string;
  readonly content: Uint8Array;
  /** Unix time in milliseconds. */
  readonly modifiedMs: number;
}

const encoder = new TextEncoder();

function header({ name, content, modifiedMs }: TarFile): Uint8Array {
  const block = new Uint8Array(BLOCK_BYTES);
  const put = ([at, length]: readonly [number, number], text: string) => {
    const bytes = encoder.encode(text);
    if (bytes.length > length) throw new RangeError(`"${text}" is too long for a tar header`);
    block.set(bytes, at);
  };
  const putOctal = (field: readonly [number, number], value: number) =>
    put(field, `${Math.floor(value).toString(8).padStart(field[1] - 1, "0")}\0`);
  put(NAME, name);
  putOctal(MODE, 0o600);
  putOctal(OWNER, 0);
  putOctal(GROUP, 0);
  putOctal(SIZE, content.length);
  putOctal(TIME, modifiedMs / 1000);
  put(TYPE, "0");
  put(MAGIC, "ustar\x0000");
  put(CHECKSUM, " ".repeat(CHECKSUM[1]));
  const sum = block.reduce((total, byte) => total + byte, 0);
  put(CHECKSUM, `${sum.toString(8).padStart(6, "0")}\0 `);
  return block;
}

/** Encodes a file as an archive entry. Throws `RangeError` if the name is too long. */
export function tarEntry(file: TarFile): Uint8Array {
  const padding = -file.content.length & (BLOCK_BYTES - 1);
  return concatenate([header(file), file.content, new Uint8Array(padding)]);
}

/** The end-of-archive marker. */
export const TAR_END: Uint8Array = new Uint8Array(2 * BLOCK_BYTES);
