/** Reads fixtures from `tests/testdata`, unpacking gzip and tar. */
import { sep } from "node:path";
import { fileURLToPath as fromFileUrl } from "node:url";

const ROOT = new URL("../../tests/testdata/", import.meta.url);

/** Returns a fixture's absolute path, with slashes, since backslashes are escapes in properties files. */
export const testdataPath = (path: string): string =>
  fromFileUrl(new URL(path, ROOT)).replaceAll(sep, "/");

/** Reads a fixture as text, decompressing a `.gz` file. */
export async function readTestText(path: string): Promise<string> {
  return new TextDecoder().decode(await readTestBytes(path));
}

/** Reads a fixture, decompressing a `.gz` file. */
export async function readTestBytes(path: string): Promise<Uint8Array> {
  const file = await Deno.open(new URL(path, ROOT));
  const stream = path.endsWith(".gz")
    ? file.readable.pipeThrough(new DecompressionStream("gzip"))
    : file.readable;
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** A tar header takes one block, and file content is padded to whole blocks. */
const TAR_BLOCK_BYTES = 512;

/** Returns the files in a tar fixture, by path. Directories are skipped. */
export async function readTestArchive(path: string): Promise<Map<string, Uint8Array>> {
  const bytes = await readTestBytes(path);
  const text = (at: number, length: number) =>
    new TextDecoder().decode(bytes.subarray(at, at + length)).replace(/\0.*$/s, "");
  const files = new Map<string, Uint8Array>();
  for (let at = 0; at < bytes.length && bytes[at] !== 0;) {
    const name = text(at, 100);
    const size = parseInt(text(at + 124, 12), 8);
    const isFile = text(at + 156, 1).replace("0", "") === "";
    const start = at + TAR_BLOCK_BYTES;
    if (isFile) files.set(name, bytes.slice(start, start + size));
    at = start + Math.ceil(size / TAR_BLOCK_BYTES) * TAR_BLOCK_BYTES;
  }
  return files;
}
