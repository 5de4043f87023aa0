/** Rejects text that a view has masked, truncated or decoded lossily, before it is produced as data. */
import { asBuffer } from "../../../lib/bytes.ts";
import type { Content } from "../api/records.ts";
import { ContentError } from "./content_bytes.ts";
import { MASK, type Masks } from "../../records/masks.ts";

const REPLACEMENT = "\ufffd";
const REPLACEMENT_BYTES = new TextEncoder().encode(REPLACEMENT);
const lenient = new TextDecoder("utf-8", { ignoreBOM: true });

/** Replaces a mask in order to find out whether the rules cover its position. */
const PROBE = '"takhin-mask-probe"';

function occurrences(text: string, part: string): number {
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) count++;
  return count;
}

/** Whether `decoded` has U+FFFD characters that `bytes` do not contain. */
function isLossy(bytes: Uint8Array, decoded: string): boolean {
  const buffer = asBuffer(bytes);
  let literalCount = 0;
  for (let at = 0; (at = buffer.indexOf(REPLACEMENT_BYTES, at) + 1) > 0;) literalCount++;
  return occurrences(decoded, REPLACEMENT) > literalCount;
}

/** `decoded` is the source's rendering by its schema, if the edit is based on that. Throws `ContentError`. */
export function rejectLossy(text: string, source: Uint8Array, decoded?: string): void {
  if (!text.includes(REPLACEMENT) || !isLossy(source, decoded ?? lenient.decode(source))) return;
  throw new ContentError(
    "The text contains U+FFFD in place of bytes that are not valid UTF-8. Remove it, use hex or " +
      "base64, or keep the original bytes",
  );
}

function maskError(): ContentError {
  return new ContentError(
    `The text contains the mask ${MASK} in place of a masked field (takhin.mask.fields). ` +
      "Replace every mask with a real value, or keep the original bytes",
  );
}

/** `rendered` is the source as a list of records shows it to the caller. Throws `ContentError`. */
export function rejectIncomplete(text: string, rendered: Content): void {
  if (rendered.masked && text.includes(MASK)) throw maskError();
  if (rendered.truncated && text === rendered.data) {
    throw new ContentError(
      `The text is only the start of the original ${rendered.size} bytes. Read the complete record, ` +
        "or keep the original bytes",
    );
  }
}

/** Finds masks without knowing the source, by their position in a masked field. Throws `ContentError`. */
export function rejectMasks(text: string, masks: Masks): void {
  if (masks.isEmpty || !text.includes(MASK)) return;
  if (text === MASK) throw maskError();
  const probed = text.replaceAll(`"${MASK}"`, PROBE);
  const result = masks.masker.maskText(probed);
  if (result.masked !== "fields") return;
  if (occurrences(result.text, PROBE) < occurrences(probed, PROBE)) throw maskError();
}
