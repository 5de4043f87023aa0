/**
 * Where the parts of an encrypted batch stand (docs/adr/0010-encryption-at-rest.md). Its header is that of the
 * batch in the clear but for length, checksum and one bit of the attributes. In place of the records stand
 *
 *     format (1)  algorithm (1)  length of the key's id (1)  the key's id  salt (16)  number (4)
 *
 * and then the encrypted records with their tag (16). Markers of transactions and batches that compaction has
 * emptied have the bit, and nothing of this.
 */
import { type Aead, AEAD_TAG_BYTES } from "../../lib/crypto/aead.ts";
import {
  BATCH_HEADER_BYTES,
  type BatchView,
  CorruptBatchError,
} from "../../protocol/records/batch.ts";

const FORMAT = 1;
/** By their number in a batch. */
const ALGORITHMS: readonly (Aead | undefined)[] = [undefined, "aes-256-gcm", "chacha20-poly1305"];

/** Together with the key, it gives the key that a run of batches is encrypted with. */
export const SALT_BYTES = 16;
export const NUMBER_BYTES = 4;
const ID_AT = BATCH_HEADER_BYTES + 3;
const ID_BYTES_MAX = 255;
export const ENVELOPE_BYTES_MAX = 3 + ID_BYTES_MAX + SALT_BYTES + NUMBER_BYTES;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

/** What a run of batches has in common, as it stands in each of them. */
export function envelopeStart(aead: Aead, keyId: string, salt: Uint8Array): Uint8Array {
  const id = encoder.encode(keyId);
  return Uint8Array.of(FORMAT, ALGORITHMS.indexOf(aead), id.length, ...id, ...salt);
}

/** Where the number begins, counted from the batch's beginning. Throws `CorruptBatchError`. */
export function numberAt({ bytes, at, size }: BatchView): number {
  const position = ID_AT + bytes[at + ID_AT - 1] + SALT_BYTES;
  const isWhole = size > position + NUMBER_BYTES + AEAD_TAG_BYTES;
  if (isWhole && bytes[at + BATCH_HEADER_BYTES] === FORMAT) return position;
  throw new CorruptBatchError("The batch is encrypted in a way that this version does not know");
}

/** Algorithm, key and salt out of what `envelopeStart` gave. Throws `CorruptBatchError`. */
export function parseEnvelope(start: Uint8Array): { aead: Aead; keyId: string; salt: Uint8Array } {
  const aead = ALGORITHMS[start[1]];
  if (aead === undefined) {
    throw new CorruptBatchError(
      `The batch is encrypted by algorithm ${start[1]}, which is unknown`,
    );
  }
  const saltAt = start.length - SALT_BYTES;
  return { aead, keyId: decoder.decode(start.subarray(3, saltAt)), salt: start.subarray(saltAt) };
}

/** The id of the key that a batch is encrypted with; null where none is needed to read it. */
export function keyIdOf(batch: BatchView): string | null {
  if (!hasSealedRecords(batch)) return null;
  const { bytes, at } = batch;
  return parseEnvelope(bytes.subarray(at + BATCH_HEADER_BYTES, at + numberAt(batch))).keyId;
}

/** Whether a key is needed for the records. */
export function hasSealedRecords(batch: BatchView): boolean {
  return batch.isSealed && !batch.isControl && batch.recordCount > 0;
}
