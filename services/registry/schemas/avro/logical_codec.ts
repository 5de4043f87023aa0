/** The interface for converting Avro logical types. */
import type { Json } from "./json.ts";

/** Reports a value that is not valid; `expected` completes the sentence "it must be ...". */
export type Reject = (expected: string) => never;

/** Converts between a logical type's JSON and its underlying value: an integer or bytes. */
export interface LogicalCodec<Raw> {
  /** JSON text, or null if the value is out of range and must be shown in its raw form. */
  format(raw: Raw): string | null;
  /** Returns null if `json` is in the raw form. Never rounds. */
  parse(json: Json | undefined, reject: Reject): Raw | null;
}
