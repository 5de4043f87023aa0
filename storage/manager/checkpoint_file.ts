/**
 * One offset checkpoint file of a log directory. Writes run off the event loop, one at a time. All
 * requests that arrive during a write share the next one, and unchanged content is not rewritten.
 */
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../../lib/fs/descriptor_retry.ts";
import { type FileSystem, isOutOfDescriptors } from "../../lib/fs/files.ts";
import { replaceFile } from "../../lib/fs/replace_file.ts";
import type { Pacer, Steps } from "../../lib/async/pacer.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { entryBytes } from "../text_formats.ts";

/** Offsets by partition name (`TOPIC-N`). */
export type Offsets = Map<string, number>;

export interface CheckpointFileOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly pacer: Pacer;
  readonly path: string;
  /** The file's offsets at startup. */
  readonly loaded: Offsets;
  /** Adds the current offsets to the map. */
  readonly collect: (offsets: Offsets) => Steps<void>;
  /** Whether `collect` is certain to yield these offsets. It allocates nothing per partition. */
  readonly isUnchanged: (offsets: Offsets) => Steps<boolean>;
  /** Whether the directory may still be written. */
  readonly isWritable: () => boolean;
  /** Called when a write fails, before its promise rejects. */
  readonly onFailure: (error: Error) => void;
  /** Called once when a write has to wait for file descriptors. */
  readonly onRetry: (error: Error) => void;
}

export class CheckpointFile {
  private onDisk: Offsets;
  /** The offsets of the write in flight, which a crash may or may not leave on disk. */
  private inFlight: Offsets | null = null;
  /** The first write is never skipped, because the file may be missing or malformed. */
  private hasBeenWritten = false;
  /** A failed attempt may have renamed its file, so the content on disk is unknown. */
  private isUncertain = false;
  private current: Promise<void> | null = null;
  private next: Promise<void> | null = null;

  constructor(private readonly options: CheckpointFileOptions) {
    this.onDisk = options.loaded;
  }

  /** The offset that is fsynced for a partition, or 0. */
  durableOffset(name: string): number {
    return this.onDisk.get(name) ?? 0;
  }

  /** Whether a restart could read an offset above `offset` for the partition. */
  mayExceed(name: string, offset: number): boolean {
    if (this.isUncertain) return true;
    return Math.max(this.durableOffset(name), this.inFlight?.get(name) ?? 0) > offset;
  }

  /**
   * Resolves once offsets collected after this call are on disk. Callers need not handle the
   * rejection, because `onFailure` reports it.
   */
  write(): Promise<void> {
    if (this.next !== null) return this.next;
    if (this.current === null) return this.start();
    const startNext = () => {
      this.next = null;
      return this.start();
    };
    return this.next = markHandled(this.current.then(startNext, startNext));
  }

  private start(): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.current = markHandled(promise);
    this.writeWithRetries().then(resolve, reject);
    return promise;
  }

  private async writeWithRetries(): Promise<void> {
    const { clock, files, pacer, path, onFailure } = this.options;
    try {
      for (;;) {
        this.requireWritable();
        const prepared = pacer.run(this.prepare());
        const content = prepared instanceof Promise ? await prepared : prepared;
        this.requireWritable();
        try {
          if (content !== null) await replaceFile(files, path, content);
        } catch (error) {
          if (!isOutOfDescriptors(error)) throw error;
          if (!this.isUncertain) this.options.onRetry(error as Error);
          this.isUncertain = true;
          await sleep(clock, DESCRIPTOR_BACKOFF_MS);
          continue;
        }
        this.onDisk = this.inFlight ?? this.onDisk;
        this.inFlight = null;
        this.hasBeenWritten = true;
        this.isUncertain = false;
        return;
      }
    } catch (error) {
      if (this.options.isWritable()) onFailure(error as Error);
      throw error;
    } finally {
      this.current = null;
    }
  }

  private requireWritable(): void {
    if (this.options.isWritable()) return;
    throw new KafkaError(
      "KAFKA_STORAGE_ERROR",
      `Cannot write ${this.options.path}: its log directory is offline or closed`,
    );
  }

  /** Returns the new content, or null if the file is up to date. */
  private *prepare(): Steps<Uint8Array | null> {
    const isKnown = this.hasBeenWritten && !this.isUncertain;
    // On an idle node, a new map every few seconds would cause most of the garbage collection.
    if (isKnown && this.inFlight === null && (yield* this.options.isUnchanged(this.onDisk))) {
      return null;
    }
    const offsets: Offsets = this.inFlight = new Map();
    yield* this.options.collect(offsets);
    const isCurrent = isKnown && (yield* areEqual(offsets, this.onDisk));
    return isCurrent ? null : yield* serialize(offsets);
  }
}

/** Marks a promise as handled without changing what its callers see. */
function markHandled(promise: Promise<void>): Promise<void> {
  promise.catch(() => {});
  return promise;
}

function* areEqual(a: Offsets, b: Offsets): Steps<boolean> {
  if (a.size !== b.size) return false;
  for (const [name, offset] of a) {
    if (b.get(name) !== offset) return false;
    yield;
  }
  return true;
}

function* serialize(offsets: Offsets): Steps<Uint8Array> {
  const lines: string[] = [];
  for (const [name, offset] of offsets) {
    const dash = name.lastIndexOf("-");
    lines.push(`${name.slice(0, dash)} ${name.slice(dash + 1)} ${offset}`);
    yield;
  }
  return entryBytes(lines);
}
