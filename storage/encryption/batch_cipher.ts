/**
 * Encrypts batches for storage and decrypts them for reading.
 *
 * A nonce is never reused with a key: each cipher derives its own key from a random salt (HKDF, RFC
 * 5869), and uses a batch counter as the nonce.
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
  COUNTER_BYTES,
  counterPosition,
  encodeEnvelopePrefix,
  ENVELOPE_BYTES_MAX,
  hasEncryptedRecords,
  parseEnvelope,
  SALT_BYTES,
} from "./encrypted_batch.ts";

/** The maximum number of batches per salt, which is the range of the 32-bit counter. */
const RUN_BATCHES_MAX = 2 ** 32;

/** The number of derived keys to cache. Each node startup and each compaction uses a new salt. */
const CACHED_RUNS_MAX = 1024;

/** The maximum number of missing key IDs to track. */
const MISSING_MAX = 100;

/** Larger output buffers are not reused. */
const REUSED_OUTPUT_BYTES_MAX = 2 * 1024 * 1024;
const OUTPUT_BYTES_MIN = 64 * 1024;

/** A sequence of batches that are encrypted with one derived key. */
interface Run {
  /** The envelope prefix that follows each batch's header. */
  readonly start: Uint8Array;
  readonly aead: Aead;
  readonly key: Uint8Array;
}

/** The key and nonce for one batch. It must encrypt at most one. */
export interface SealingNonce extends Run {
  readonly counter: number;
}

export class BatchCipher {
  private keys: EncryptionKeys = NO_KEYS;
  /** The run for new batches. Null before the first batch and after the keys change. */
  private writing: Run | null = null;
  private written = 0;
  /** The most recently decrypted run. `runs` caches all runs by envelope prefix. */
  private reading: Run | null = null;
  private readonly runs = new LRUCache<string, Run>({ max: CACHED_RUNS_MAX });
  private output = new Uint8Array(0);
  /** The IDs of keys that were needed but missing since the keys last changed. */
  readonly missing = new Set<string>();
  /** Whether a batch has failed authentication since the keys last changed. */
  hasMismatch = false;
  private readonly nonce = new Uint8Array(AEAD_NONCE_BYTES);
  private readonly header = new BatchView(new Uint8Array(BATCH_HEADER_BYTES + ENVELOPE_BYTES_MAX));

  /**
   * @param onMissing Called each time a key is missing.
   * @param onMismatch Called with the key ID each time a batch fails authentication.
   */
  constructor(
    private readonly random: Random,
    private readonly onMissing: (error: MissingKeyError) => void = () => {},
    /** Returns the AEAD implementation (default: the fastest). Lazy, since few nodes need it. */
    private readonly implementation: () => ReturnType<typeof fastestAead> = fastestAead,
    private readonly onMismatch: (keyId: string) => void = () => {},
  ) {}

  /** Replaces the current keys. */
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

  private throwMissingKey(error: MissingKeyError): never {
    if (error.keyId !== null && this.missing.size < MISSING_MAX) this.missing.add(error.keyId);
    this.onMissing(error);
    throw error;
  }

  /**
   * Returns the encrypted batch, valid until the next call. Throws `MissingKeyError` if no key is
   * configured. Control batches and empty batches need no key.
   */
  seal(batch: BatchView): BatchView {
    const { bytes, at, size } = batch;
    if (batch.isControl || batch.recordCount === 0) {
      const output = this.outputBuffer(size);
      output.set(bytes.subarray(at, at + size));
      return new BatchView(output).setStored(size, true);
    }
    return this.sealWith(batch, this.takeNonce());
  }

  /** Consumes a nonce, even if the batch is never stored. Throws `MissingKeyError`. */
  takeNonce(): SealingNonce {
    const { start, aead, key } = this.writing ??= this.beginRun();
    const counter = this.written++;
    if (this.written === RUN_BATCHES_MAX) this.writing = null;
    return { start, aead, key, counter };
  }

  /**
   * Like `seal`, for a batch of records and a nonce that may come from a cipher in another thread.
   * This cipher needs no keys.
   */
  sealWith(batch: BatchView, { start, aead, key, counter }: SealingNonce): BatchView {
    const { bytes, at, size } = batch;
    const recordsAt = BATCH_HEADER_BYTES + start.length + COUNTER_BYTES;
    const output = this.outputBuffer(recordsAt + size - BATCH_HEADER_BYTES + AEAD_TAG_BYTES);
    output.set(bytes.subarray(at, at + BATCH_HEADER_BYTES));
    output.set(start, BATCH_HEADER_BYTES);
    const sealed = new BatchView(output);
    sealed.view.setUint32(recordsAt - COUNTER_BYTES, counter);
    const plaintext = bytes.subarray(at + BATCH_HEADER_BYTES, at + size);
    const input = this.aeadInput(key, sealed, recordsAt);
    this.implementation().cipher.seal(aead, input, plaintext, output.subarray(recordsAt));
    return sealed.setStored(output.length, true);
  }

  private outputBuffer(size: number): Uint8Array {
    if (size > REUSED_OUTPUT_BYTES_MAX) return new Uint8Array(size);
    if (size > this.output.length) this.output = new Uint8Array(Math.max(size, OUTPUT_BYTES_MIN));
    return this.output.subarray(0, size);
  }

  /** The nonce is the batch counter. The tag also authenticates the header and envelope. */
  private aeadInput(key: Uint8Array, { bytes, at }: BatchView, recordsAt: number): AeadInput {
    const { nonce, header } = this;
    header.bytes.set(bytes.subarray(at, at + recordsAt));
    header.clearStored();
    const counterAt = recordsAt - COUNTER_BYTES;
    nonce.set(header.bytes.subarray(counterAt, recordsAt), AEAD_NONCE_BYTES - COUNTER_BYTES);
    return { key, nonce, associated: header.bytes.subarray(0, recordsAt) };
  }

  private beginRun(): Run {
    const { currentId } = this.keys;
    if (currentId === null) return this.throwMissingKey(MissingKeyError.forWrite());
    this.written = 0;
    return this.deriveRun(
      encodeEnvelopePrefix(this.implementation().aead, currentId, this.random.bytes(SALT_BYTES)),
    );
  }

  /** Derives the key for batches with this envelope prefix. Throws `MissingKeyError`. */
  private deriveRun(start: Uint8Array): Run {
    const { aead, keyId, salt } = parseEnvelope(start);
    const secret = this.keys.byId.get(keyId);
    if (secret === undefined) return this.throwMissingKey(MissingKeyError.forRead(keyId));
    const key = new Uint8Array(hkdfSync("sha256", secret, salt, `takhin ${aead}`, AEAD_KEY_BYTES));
    return { start: start.slice(), aead, key };
  }

  private cachedRun(start: Uint8Array): Run {
    if (this.reading !== null && areEqual(this.reading.start, start)) return this.reading;
    const name = start.toHex();
    const run = this.runs.get(name) ?? this.deriveRun(start);
    this.runs.set(name, run);
    return this.reading = run;
  }

  /**
   * Decrypts a batch into `target` at `targetAt` and returns its end position. The result is never
   * larger than the stored batch. Throws `MissingKeyError`, or `CorruptBatchError` if
   * authentication fails.
   */
  open(batch: BatchView, target: Uint8Array, targetAt: number): number {
    const { bytes, at, size } = batch;
    const decrypted = new BatchView(target, targetAt);
    if (!hasEncryptedRecords(batch)) {
      target.set(bytes.subarray(at, at + size), targetAt);
      if (batch.isEncrypted) decrypted.setStored(size, false);
      return targetAt + size;
    }
    const startEnd = counterPosition(batch);
    const recordsAt = startEnd + COUNTER_BYTES;
    const { start, aead, key } = this.cachedRun(
      bytes.subarray(at + BATCH_HEADER_BYTES, at + startEnd),
    );
    const sealed = bytes.subarray(at + recordsAt, at + size);
    const decryptedSize = BATCH_HEADER_BYTES + sealed.length - AEAD_TAG_BYTES;
    const plaintext = target.subarray(targetAt + BATCH_HEADER_BYTES, targetAt + decryptedSize);
    const input = this.aeadInput(key, batch, recordsAt);
    if (!this.implementation().cipher.open(aead, input, sealed, plaintext)) {
      this.hasMismatch = true;
      this.onMismatch(parseEnvelope(start).keyId);
      throw new CorruptBatchError(
        `Failed to decrypt the batch at offset ${batch.baseOffset}: it was altered, or its ` +
          "key ID refers to a different key",
      );
    }
    target.set(bytes.subarray(at, at + BATCH_HEADER_BYTES), targetAt);
    decrypted.setStored(decryptedSize, false);
    return targetAt + decryptedSize;
  }

  /** Returns a decrypted copy, or the batch itself if it is not encrypted. Throws like `open`. */
  decrypted(batch: BatchView): BatchView {
    if (!batch.isEncrypted) return batch;
    const target = new Uint8Array(batch.size);
    return new BatchView(target.subarray(0, this.open(batch, target, 0)));
  }
}

/** A cipher without keys, which handles only unencrypted batches. */
export const KEYLESS = new BatchCipher(systemRandom);

function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
