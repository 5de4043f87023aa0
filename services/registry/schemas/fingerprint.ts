/** The fingerprint by which an import recognizes an exported schema in any registry. */
import { createHash } from "node:crypto";
import type { SchemaSource, SchemaType } from "./parsed_schema.ts";

const HEX_DIGITS = 16;

/**
 * Unlike a GUID, it covers the text of the references instead of their subjects and versions, which
 * differ between registries. It also covers the ID in the file, so it no longer matches once a user
 * edits that ID. The prefix keeps a spreadsheet from reading it as a number.
 */
export function schemaFingerprint(
  exportedId: number,
  type: SchemaType,
  { text, references }: SchemaSource,
): string {
  const referenced = references.map(({ name, text }) => JSON.stringify([name, text])).sort();
  const hash = createHash("sha256").update(JSON.stringify([exportedId, type, text, referenced]));
  return `x${hash.digest("hex").slice(0, HEX_DIGITS)}`;
}
