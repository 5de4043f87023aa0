/**
 * Encrypts batches as they are stored, and decrypts them for whoever needs the records.
 *
 * No nonce is used twice with a key: a cipher draws a salt, by which it has a key of its own (HKDF, RFC 5869),
 * and counts the batches that it encrypts with that.
 */
import { hkdfSync } from "node:crypto";
import { LRUCache } from "lru-cache";
import {
  type Aead,
  AEAD_KEY_BYTES,
  AEAD_NONCE_BYTES,
  AEAD_TAG_BYTES,
  type AeadInput,
  fastestAead,
} from "../../lib/crypto/aead.ts";
import { type Random, systemRandom } from "../../lib/random.ts";
import { BATCH_HEADER_BYTES, BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { type EncryptionKeys, NO_KEYS } from "./encryption_keys.ts";
import { MissingKeyError } from "./missing_key.ts";
import {
  ENVELOPE_BYTES_MAX,
  envelopeStart,
  hasSealedRecords,
  NUMBER_BYTES,
  numberAt,
  parseEnvelope,
  SALT_BYTES,
} from "./sealed_batch.ts";

/** How many batches are encrypted with one salt: what their number can count. */
const RUN_BATCHES_MAX = 2 ** 32;

/** For so many salts the derived keys are kept; each start of a node and each compaction has one. */
const RUNS_KEPT = 1024;

/** So many ids of keys that are not there are remembered. */
const MISSING_MAX = 100;

/** A buffer for encrypted batches larger than this is not kept, in bytes. */
const OUTPUT_BYTES_KEPT = 2 * 1024 * 1024;
const OUTPUT_BYTES_MIN = 64 * 1024;

/** Batches that are encrypted with one derived key. */
interface Run {
  /** What they begin with behind their header. */
  readonly start: Uint8Array;
  readonly aead: Aead;
  readonly key: Uint8Array;
}

export class BatchCipher {
  private keys: EncryptionKeys = NO_KEYS;
  /** What is encrypted with at present; null before the first batch, and after new keys. */
  private writing: Run | null = null;
  private written = 0;
  /** What was decrypted last, and all that is known by its beginning. */
  private reading: Run | null = null;
  private readonly runs = new LRUCache<string, Run>({ max: RUNS_KEPT });
  private output = new Uint8Array(0);
  /** Ids of keys that records would have needed, since there were new ones. */
  readonly missing = new Set<string>();
  /** Whether a batch has failed authentication since the keys last changed. */
  hasMismatch = false;
  private readonly nonce = new Uint8Array(AEAD_NONCE_BYTES);
  private readonly header = new BatchView(new Uint8Array(BATCH_HEADER_BYTES + ENVELOPE_BYTES_MAX));

  /**
   * @param onMissing Told each time that a key is not there.
   * @param onMismatch Called with the key ID each time a batch fails authentication.
   */
  constructor(
    private readonly random: Random,
    private readonly onMissing: (error: MissingKeyError) => void = () => {},
    /** What encrypts; what is fastest here unless given. Most nodes never need it. */
    private readonly machine: () => ReturnType<typeof fastestAead> = fastestAead,
    private readonly onMismatch: (keyId: string) => void = () => {},
  ) {}

  /** Takes these keys in place of those before. */
  use(keys: EncryptionKeys): this {
    this.keys = keys;
    this.missing.clear();
    this.hasMismatch = false;
    this.writing = null;
    this.reading = null;
    this.runs.clear();
    return this;
  }

  /** The keys in use, for a cipher in another thread. */
  get keysInUse(): EncryptionKeys {
    return this.keys;
  }

  private miss(error: MissingKeyError): never {
    if (error.keyId !== null && this.missing.size < MISSING_MAX) this.missing.add(error.keyId);
    this.onMissing(error);
    throw error;
  }

  /**
   * The batch as it is stored encrypted, valid until the next call. Throws `MissingKeyError` without a key;
   * what has no records of clients needs none.
   */
  seal(batch: BatchView): BatchView {
    const { bytes, at, size } = batch;
    if (batch.isControl || batch.recordCount === 0) {
      const output = this.outputOf(size);
      output.set(bytes.subarray(at, at + size));
      return new BatchView(output).setStored(size, true);
    }
    const { start, aead, key } = this.writing ??= this.beginRun();
    const recordsAt = BATCH_HEADER_BYTES + start.length + NUMBER_BYTES;
    const output = this.outputOf(recordsAt + size - BATCH_HEADER_BYTES + AEAD_TAG_BYTES);
    output.set(bytes.subarray(at, at + BATCH_HEADER_BYTES));
    output.set(start, BATCH_HEADER_BYTES);
    const sealed = new BatchView(output);
    sealed.view.setUint32(recordsAt - NUMBER_BYTES, this.written);
    const text = bytes.subarray(at + BATCH_HEADER_BYTES, at + size);
    const input = this.inputOf(key, sealed, recordsAt);
    // Whatever becomes of the batch, its number is used up.
    if (++this.written === RUN_BATCHES_MAX) this.writing = null;
    this.machine().cipher.seal(aead, input, text, output.subarray(recordsAt));
    return sealed.setStored(output.length, true);
  }

  private outputOf(size: number): Uint8Array {
    if (size > OUTPUT_BYTES_KEPT) return new Uint8Array(size);
    if (size > this.output.length) this.output = new Uint8Array(Math.max(size, OUTPUT_BYTES_MIN));
    return this.output.subarray(0, size);
  }

  /** The nonce is the batch's number; the tag stands for header and envelope, too. */
  private inputOf(key: Uint8Array, { bytes, at }: BatchView, recordsAt: number): AeadInput {
    const { nonce, header } = this;
    header.bytes.set(bytes.subarray(at, at + recordsAt));
    header.clearStored();
    const numberAt = recordsAt - NUMBER_BYTES;
    nonce.set(header.bytes.subarray(numberAt, recordsAt), AEAD_NONCE_BYTES - NUMBER_BYTES);
    return { key, nonce, associated: header.bytes.subarray(0, recordsAt) };
  }

  private beginRun(): Run {
    const { currentId } = this.keys;
    if (currentId === null) return this.miss(MissingKeyError.toWrite());
    this.written = 0;
    return this.runOf(envelopeStart(this.machine().aead, currentId, this.random.bytes(SALT_BYTES)));
  }

  /** Derives the key of batches that begin like this. Throws `MissingKeyError`. */
  private runOf(start: Uint8Array): Run {
    const { aead, keyId, salt } = parseEnvelope(start);
    const secret = this.keys.byId.get(keyId);
    if (secret === undefined) return this.miss(MissingKeyError.toRead(keyId));
    const key = new Uint8Array(hkdfSync("sha256", secret, salt, `takhin ${aead}`, AEAD_KEY_BYTES));
    return { start: start.slice(), aead, key };
  }

  private knownRun(start: Uint8Array): Run {
    if (this.reading !== null && areEqual(this.reading.start, start)) return this.reading;
    const name = start.toHex();
    const run = this.runs.get(name) ?? this.runOf(start);
    this.runs.set(name, run);
    return this.reading = run;
  }

  /**
   * Writes the batch to `target` at `targetAt` as its producer sent it. Returns where it ends there: it is
   * never longer than it is stored. Throws `MissingKeyError`, or `CorruptBatchError` where it was altered.
   */
  open(batch: BatchView, target: Uint8Array, targetAt: number): number {
    const { bytes, at, size } = batch;
    const opened = new BatchView(target, targetAt);
    if (!hasSealedRecords(batch)) {
      target.set(bytes.subarray(at, at + size), targetAt);
      if (batch.isSealed) opened.setStored(size, false);
      return targetAt + size;
    }
    const startEnd = numberAt(batch);
    const recordsAt = startEnd + NUMBER_BYTES;
    const { start, aead, key } = this.knownRun(
      bytes.subarray(at + BATCH_HEADER_BYTES, at + startEnd),
    );
    const sealed = bytes.subarray(at + recordsAt, at + size);
    const openedSize = BATCH_HEADER_BYTES + sealed.length - AEAD_TAG_BYTES;
    const text = target.subarray(targetAt + BATCH_HEADER_BYTES, targetAt + openedSize);
    const input = this.inputOf(key, batch, recordsAt);
    if (!this.machine().cipher.open(aead, input, sealed, text)) {
      this.hasMismatch = true;
      this.onMismatch(parseEnvelope(start).keyId);
      throw new CorruptBatchError(
        `The encrypted batch with offset ${batch.baseOffset} was altered, or its key has another's id`,
      );
    }
    target.set(bytes.subarray(at, at + BATCH_HEADER_BYTES), targetAt);
    opened.setStored(openedSize, false);
    return targetAt + openedSize;
  }

  /** The batch itself where it is not encrypted, else a copy that is not. Throws as `open` does. */
  opened(batch: BatchView): BatchView {
    if (!batch.isSealed) return batch;
    const target = new Uint8Array(batch.size);
    return new BatchView(target.subarray(0, this.open(batch, target, 0)));
  }
}

/** Reads and writes whatever is not encrypted. */
export const KEYLESS = new BatchCipher(systemRandom);

function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
