/** Records as text. Bytes that are not UTF-8 are shown as base64. */
import { utf8Text } from "../../client/record_files/write_compact.ts";
import type { Arguments } from "../../lib/text/args.ts";

/** Formats bytes for display: as text, as base64 in brackets, or as `null`. */
export function displayText(bytes: Uint8Array | null): string {
  if (bytes === null) return "null";
  return utf8Text(bytes) ?? `[base64 ${bytes.toBase64()}]`;
}

const SEPARATOR_ESCAPE = /\\(?:x([0-9a-fA-F]{2})|([tnr0\\]))/g;
const ESCAPED: { readonly [letter: string]: string } = {
  t: "\t",
  n: "\n",
  r: "\r",
  "0": "\0",
  "\\": "\\",
};

/** Returns `--key-separator` with escapes such as `\t` and `\x1f` decoded. */
export function separatorFrom(args: Arguments): string | undefined {
  return args.text("key-separator")?.replace(
    SEPARATOR_ESCAPE,
    (_, hex: string | undefined, letter: string) =>
      hex === undefined ? ESCAPED[letter] : String.fromCharCode(parseInt(hex, 16)),
  );
}
