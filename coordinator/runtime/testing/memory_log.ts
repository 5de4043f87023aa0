/**
 * An in-memory coordinator log that commits appends immediately or when the test calls `commit`.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import type { CoordinatorLog } from "../coordinator_log.ts";

export class MemoryLog implements CoordinatorLog {
  readonly topicId = "id";
  leaderEpoch = 0;
  startOffset = 0;
  committedOffset = 0;
  batchBytesMax = 10_000;
  /** Whether appends are committed immediately. */
  autoCommit = true;
  isWritable = true;
  isReplicated = false;
  mayBeStale = false;
  isIsolated = false;
  isUnderRepair = false;
  /** If set, the next append fails with this error. */
  failure: KafkaError | null = null;
  batches: Uint8Array[] = [];
  private end = 0;
  private readonly listeners = new Set<() => void>();

  get endOffset(): number {
    return this.end;
  }

  append(batch: Uint8Array): number {
    const { failure } = this;
    this.failure = null;
    if (failure !== null) throw failure;
    if (batch.length > this.batchBytesMax) throw new KafkaError("MESSAGE_TOO_LARGE");
    const view = new BatchView(batch);
    view.baseOffset = this.end;
    this.end = view.nextOffset;
    this.batches.push(batch);
    if (this.autoCommit) this.commit();
    return this.end;
  }

  /** Commits up to an offset, by default the log end offset. */
  commit(offset = this.end): void {
    this.committedOffset = offset;
    for (const listener of this.listeners) listener();
  }

  beginVerification(): null {
    return null;
  }

  read(offset: number, bytesMax: number): Uint8Array {
    const first = this.batches.findIndex((batch) => new BatchView(batch).lastOffset >= offset);
    const bytes: number[] = [];
    for (const batch of first < 0 ? [] : this.batches.slice(first)) {
      if (bytes.length > 0 && bytes.length + batch.length > bytesMax) break;
      bytes.push(...batch);
    }
    return Uint8Array.from(bytes);
  }

  watch(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}
