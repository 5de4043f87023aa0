/** Recognizes the values that Debezium sends instead of an unchanged TOAST value. */
import { createHash } from "node:crypto";
import type { Schema } from "../../../../data/schema.ts";
import { Struct, type Value } from "../../../../data/value.ts";

/** Like Java's `UUID.nameUUIDFromBytes`. */
function nameUuid(bytes: Uint8Array): string {
  const hash = Uint8Array.from(createHash("md5").update(bytes).digest());
  hash[6] = hash[6] & 0x0f | 0x30;
  hash[8] = hash[8] & 0x3f | 0x80;
  return hash.toHex().replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export class Placeholder {
  private readonly bytes: Uint8Array;
  /** The placeholder as a string, as an hstore in JSON, and in the text encodings of bytes. */
  private readonly strings: readonly string[];
  private readonly uuid: string;

  /** `setting` is text, or `hex:` followed by bytes. */
  constructor(setting: string) {
    const hex = /^hex:((?:[\da-f]{2})+)$/i.exec(setting)?.[1];
    const bytes = hex === undefined ? new TextEncoder().encode(setting) : Uint8Array.fromHex(hex);
    const text = new TextDecoder().decode(bytes);
    const base64 = [bytes.toBase64(), bytes.toBase64({ alphabet: "base64url" })];
    this.bytes = bytes;
    this.strings = [text, JSON.stringify({ [text]: text }), bytes.toHex(), ...base64];
    this.uuid = nameUuid(bytes);
  }

  matches(schema: Schema | null, value: Value): boolean {
    if (typeof value === "string") return this.strings.includes(value);
    if (typeof value !== "object" || value === null) return false;
    if (value instanceof Uint8Array) return this.hasBytes(value);
    if (Array.isArray(value)) {
      if (value.length !== 1) return this.hasBytes(value);
      return value[0] === this.uuid || this.matches(null, value[0]);
    }
    if (value instanceof Map) {
      return value.size === 1 && value.get(this.strings[0]) === this.strings[0];
    }
    // Geometries and decimals of variable scale wrap their bytes in a struct.
    return value instanceof Struct && schema?.name?.startsWith("io.debezium.data.") === true &&
      value.values.some((part) => part instanceof Uint8Array && this.hasBytes(part));
  }

  /** An array of integers has one of Java's signed bytes in each element. */
  private hasBytes(items: ArrayLike<Value>): boolean {
    return items.length === this.bytes.length && this.bytes.every((byte, index) => {
      const item = items[index];
      if (typeof item !== "number" && typeof item !== "bigint") return false;
      return Number(item) === byte || Number(item) === byte - 256;
    });
  }
}
