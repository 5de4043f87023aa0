/** The value that masking tests plant in records, and a check for it in any encoding. */
import { assert } from "../../../lib/testing/assert.ts";

export const SECRET = "4111-planted-secret-1111";

export const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Base64 depends on the offset of the value modulo 3, and its edges on the neighboring bytes. */
const FORMS = [
  SECRET,
  encode(SECRET).toHex(),
  ...[0, 1, 2].map((skipped) => encode(SECRET.slice(skipped, skipped + 21)).toBase64()),
];

export function hasSecret(text: string): boolean {
  return FORMS.some((form) => text.includes(form));
}

export function assertNoSecret(text: string, where: string): void {
  assert(!hasSecret(text), `${where} leaks the secret: ${text.slice(0, 600)}`);
}
