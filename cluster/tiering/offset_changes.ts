/** Finds the records of `__consumer_offsets` that a backup needs. Idle consumers repeat their commits. */
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { groupRecords } from "../../protocol/group_records/mod.ts";
import { batchesOf, readRecords, type Record } from "../../protocol/records/read.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { unlessUnknown } from "../backup/groups/commits.ts";
import type { TieringContext } from "./context.ts";

/** Records beyond these limits count as changes. */
const SCAN_BYTES_MAX = 2 * 1024 * 1024;
const CACHED_CHARACTERS_MAX = 1024 * 1024;

/** Offsets can expire by their commit time, so the backup's is renewed: daily by default. */
const RENEWALS_PER_RETENTION = 7;

export class OffsetChanges {
  /** The records from `changedEnd` to `scannedEnd` only repeat earlier commits. */
  changedEnd = 0;
  scannedEnd = 0;
  private readonly commits = new Map<string, { value: string; timeMs: number }>();
  private characters = 0;

  constructor(private readonly context: TieringContext) {}

  /** Returns the next batches for `scan`. Throws `UncachedError`. */
  read(log: PartitionLog, uploadedEnd: number): Uint8Array {
    const isInLog = this.scannedEnd > log.localStartOffset && this.scannedEnd <= log.logEndOffset;
    if (!isInLog) this.skipTo(uploadedEnd);
    const { lastStableOffset } = log;
    const slice = log.read(this.scannedEnd, 2 * SCAN_BYTES_MAX, lastStableOffset, true);
    if (slice === null) return new Uint8Array(0);
    if (slice.hasMore || slice.byteLength > SCAN_BYTES_MAX) {
      this.skipTo(lastStableOffset);
      return new Uint8Array(0);
    }
    const bytes = new Uint8Array(slice.byteLength);
    return bytes.subarray(0, slice.copyTo(bytes, 0));
  }

  *scan(bytes: Uint8Array): Steps<void> {
    const { cipher = KEYLESS } = this.context.logs.logEnvironment;
    for (const batch of batchesOf(bytes)) {
      if (!batch.isValid) return; // The upload reports the corruption.
      if (batch.isTransactional || this.characters > CACHED_CHARACTERS_MAX) {
        yield this.skipTo(batch.nextOffset);
        continue;
      }
      const records = readRecords(cipher.decrypted(batch));
      const changes = yield* mapInSteps(records, (record) => this.apply(record));
      if (changes.includes(true)) this.changedEnd = batch.nextOffset;
      this.scannedEnd = batch.nextOffset;
      yield;
    }
  }

  skipTo(offset: number): void {
    this.changedEnd = this.scannedEnd = offset;
    this.commits.clear();
    this.characters = 0;
  }

  /** Returns whether the record is a change. */
  private apply({ key, value: bytes, timestamp }: Record): boolean {
    const record = key && unlessUnknown(() => groupRecords.decode(key, bytes));
    if (record?.type !== "OffsetCommit") return true;
    const name = Object.values(record.key).join();
    const value = record.value ? Object.values({ ...record.value, commitTimestamp: 0 }).join() : "";
    const known = this.commits.get(name);
    const retentionMs = this.context.config.number("offsets.retention.minutes") * 60_000;
    if (known?.value === value && timestamp - known.timeMs < retentionMs / RENEWALS_PER_RETENTION) {
      return false;
    }
    this.characters += value.length + (known ? -known.value.length : name.length);
    this.commits.set(name, { value, timeMs: timestamp });
    return true;
  }
}
