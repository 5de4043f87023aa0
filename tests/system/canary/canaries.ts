/** Generates unique values, and finds them in any encoding and in compressed data. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { gunzip } from "../../../lib/testing/gunzip.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { decompressBatch } from "../../../protocol/records/read.ts";

export type Kind =
  | "static secret"
  | "dynamic secret"
  | "mirror secret"
  | "credential"
  | "connector secret"
  | "provided secret"
  | "masked field"
  | "encrypted record"
  | "name";

export interface Canary {
  readonly kind: Kind;
  readonly label: string;
}

export interface Sighting extends Canary {
  readonly excerpt: string;
}

/** An error of `JSON.parse` quotes only this many characters of its input. */
const CANARY_LENGTH = 10;
const EXCERPT_MARGIN = 120;
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;
const BATCH_HEADER_BYTES = 61;

/** Base64 depends on the offset of the value modulo 3, and its edges on the neighboring bytes. */
function formsOf(bytes: Buffer): string[] {
  const base64 = [0, 1, 2].flatMap((skipped) => {
    const groups = bytes.subarray(skipped, bytes.length - (bytes.length - skipped) % 3);
    return [groups.toString("base64"), groups.toString("base64url")];
  });
  const hex = bytes.toString("hex");
  return [bytes.toString("latin1"), hex, hex.toUpperCase(), bytes.join(","), ...base64];
}

/** Finds batches at any position, so that it needs no knowledge of the file's format. */
function* decompressedBatches(bytes: Uint8Array): Generator<Uint8Array> {
  const batch = new BatchView(bytes);
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; at++) {
    if (batch.moveTo(at).magic !== 2 || batch.compression === 0) continue;
    const isBatch = batch.size >= BATCH_HEADER_BYTES && batch.end <= bytes.length && batch.isValid;
    if (isBatch && !batch.isEncrypted) yield decompressBatch(batch).bytes;
  }
}

function* decodings(bytes: Uint8Array): Generator<string> {
  const text = Buffer.from(bytes).toString("latin1");
  yield text;
  const unescaped = text
    .replace(/(?:%|\\u00)([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  if (unescaped !== text) yield unescaped;
  if (text.startsWith("\x1f\x8b\x08")) yield* decodings(gunzip(bytes, DECOMPRESSED_BYTES_MAX));
  if (!text.includes("\x02")) return;
  for (const records of decompressedBatches(bytes)) yield* decodings(records);
}

export class Canaries {
  private readonly byForm = new Map<string, Canary>();

  get all(): Canary[] {
    return [...new Set(this.byForm.values())];
  }

  /** Returns the same value for the same arguments. */
  plant(kind: Kind, label: string): string {
    const hash = createHash("sha256").update(`${kind} ${label}`).digest("hex");
    const value = `z${hash}`.slice(0, CANARY_LENGTH);
    this.register(kind, label, value);
    return value;
  }

  /** Adds a value that has its own format, such as a key. */
  register(kind: Kind, label: string, value: string | Uint8Array): void {
    const canary = { kind, label };
    for (const form of formsOf(Buffer.from(value))) this.byForm.set(form, canary);
  }

  /** Returns a function that finds the canaries that exist now. */
  searcher(): (content: string | Uint8Array) => Sighting[] {
    const pattern = new RegExp([...this.byForm.keys()].map(RegExp.escape).join("|"), "g");
    return (content) => {
      const found = new Map<Canary, string>();
      for (const text of decodings(Buffer.from(content))) {
        for (const { 0: form, index } of text.matchAll(pattern)) {
          const excerpt = text.slice(Math.max(0, index - EXCERPT_MARGIN), index + form.length);
          found.set(this.byForm.get(form)!, excerpt);
        }
      }
      return Array.from(found, ([canary, excerpt]) => ({ ...canary, excerpt }));
    };
  }
}
