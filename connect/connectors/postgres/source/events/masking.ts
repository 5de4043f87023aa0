/** Masks, hashes or truncates a column's values. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Schema } from "../../../../data/schema.ts";
import type { Value } from "../../../../data/value.ts";
import type { ColumnAction } from "../config/column_rules.ts";

export interface Masking {
  /** The parameters to add to the column's schema. */
  readonly parameters: Readonly<Record<string, string>>;
  readonly apply: (value: Value) => Value;
}

/** Returns the bytes that Java's `ObjectOutputStream` writes for a string without U+0000. */
function javaSerialization(text: string): Uint8Array {
  // Modified UTF-8 encodes each surrogate separately, in three bytes.
  const parts = text.split(/([\ud800-\udfff])/).map((part, index) => {
    if (index % 2 === 0) return Buffer.from(part);
    const unit = part.charCodeAt(0);
    return Buffer.from([0xe0 | unit >> 12, 0x80 | unit >> 6 & 0x3f, 0x80 | unit & 0x3f]);
  });
  const content = Buffer.concat(parts);
  const length = content.length.toString(16);
  const header = content.length <= 0xffff
    ? `74${length.padStart(4, "0")}`
    : `7c${length.padStart(16, "0")}`;
  return Buffer.concat([Uint8Array.fromHex(`aced0005${header}`), content]);
}

/** Whether an action can change the values of a schema. */
export function canApply({ kind }: ColumnAction, schema: Schema): boolean {
  return schema.type === "string" ||
    (kind === "truncate" && schema.type === "bytes" && schema.name === undefined);
}

/** `length` is the column's maximum. Returns null if the action leaves the column unchanged. */
export function maskingOf(action: ColumnAction, schema: Schema, length: number): Masking | null {
  if (!canApply(action, schema)) return null;
  if (action.kind === "hash") {
    const apply = (value: Value) => {
      if (typeof value !== "string") return value;
      const bytes = action.version === 1 ? javaSerialization(value) : value;
      const hash = createHash(action.algorithm).update(action.salt).update(bytes);
      return hash.digest("hex").slice(0, length);
    };
    return { parameters: { masked: "true" }, apply };
  }
  if (action.kind === "mask") {
    const mask = "*".repeat(action.length);
    return { parameters: { masked: "true" }, apply: () => mask };
  }
  if (length <= action.length) return null;
  return {
    parameters: { truncateLength: String(action.length) },
    apply: (value) => (value as string | Uint8Array | null)?.slice(0, action.length) ?? null,
  };
}
