/** Generates the bytes of a random UUID (RFC 9562, version 4). */
import { asBuffer } from "./bytes.ts";
import type { Random } from "./random.ts";

export function randomUuidBytes(random: Random): Uint8Array {
  const bytes = random.bytes(16);
  bytes[6] = (bytes[6] & 0x0f) | 0x40;
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes;
}

/** Formats 16 bytes in the 36-character hexadecimal notation of RFC 9562. */
export function hyphenatedUuid(bytes: Uint8Array): string {
  const hex = asBuffer(bytes).toString("hex");
  const part = (from: number, to: number) => hex.slice(from, to);
  return `${part(0, 8)}-${part(8, 12)}-${part(12, 16)}-${part(16, 20)}-${part(20, 32)}`;
}
