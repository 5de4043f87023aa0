/**
 * Replaces a partition's manifest on behalf of one leader epoch. Every write is a compare-and-swap,
 * so once a later leader has written, this one can no longer change which objects are live.
 */
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { randomId } from "../../storage/remote/layout.ts";
import { compareWriters, type Manifest, type Writer } from "../../storage/remote/manifest.ts";
import type { StoredManifest } from "../../storage/remote/partition_objects.ts";
import type { Partition } from "../replicas/partition.ts";
import type { TieringContext } from "./context.ts";
import type { ManifestView } from "./manifest_view.ts";

/** The work was overtaken by a change of the log, its leader or the manifest, and must be planned again. */
export class OvertakenError extends Error {
  override name = "OvertakenError";

  /** The message is required, because the log and the health checks report it if the work is overtaken repeatedly. */
  constructor(message: string) {
    super(message);
  }
}

export class ManifestWriter {
  /** Null before the first read, and after a write whose outcome is unknown. */
  private stored: StoredManifest | null = null;
  /** The manifest that this leader has last read or written. */
  private lastKnown: Manifest | null = null;
  private generation = -1;
  isStopped = false;

  /** @param onFencing Called before a write that replaces the manifest of an earlier leader. */
  constructor(
    private readonly context: TieringContext,
    private readonly partition: Partition,
    readonly view: ManifestView,
    readonly leaderEpoch: number,
    private readonly onFencing: () => void,
  ) {}

  private get identity(): Writer {
    return { generation: this.generation, leaderEpoch: this.leaderEpoch };
  }

  get isLoaded(): boolean {
    return this.stored !== null;
  }

  /** Requires `isLoaded`. */
  get manifest(): Manifest {
    return this.stored!.manifest;
  }

  get exists(): boolean {
    return this.stored!.tag !== null;
  }

  /** Whether earlier leaders can no longer write. */
  get hasFenced(): boolean {
    return compareWriters(this.manifest.writer, this.identity) === 0;
  }

  get isOfEarlierGeneration(): boolean {
    return this.exists && this.manifest.writer.generation < this.generation;
  }

  /** A manifest of an earlier version has been uninterrupted unless the cluster was restored. */
  get firstWriter(): Writer {
    const { firstWriter = { generation: 0, leaderEpoch: 0 } } = this.manifest;
    return this.exists && firstWriter.generation === this.generation ? firstWriter : this.identity;
  }

  /** Throws `StoreError` unless the cluster owns the store. A new generation makes `load` necessary. */
  async requireClaim(): Promise<void> {
    const { generation } = await this.context.claim.require();
    if (generation !== this.generation) this.invalidate();
    this.generation = generation;
    this.requireLeading();
  }

  /** Throws `OvertakenError` unless this broker still leads the partition in this epoch. */
  requireLeading(): void {
    if (this.isStopped || !this.partition.log.isInUse) {
      throw new OvertakenError("this broker no longer leads the partition");
    }
  }

  /** Reads the manifest, after `requireClaim`. Throws `StoreError`, also if a later leader has written it. */
  async load(): Promise<void> {
    const { claim, loads } = this.context;
    const read = () => {
      this.requireLeading();
      return this.view.read();
    };
    const stored = await (this.partition.isHeldBy("tiering") ? read() : loads.run(read));
    this.requireLeading();
    const { writer } = stored.manifest;
    if (writer.generation > this.generation) await claim.renew();
    if (compareWriters(writer, this.identity) > 0) {
      throw new StoreError(
        "conflict",
        `the manifest was written in leader epoch ${writer.leaderEpoch}, but this broker leads ` +
          `in epoch ${this.leaderEpoch}`,
      );
    }
    this.stored = stored;
    if (this.exists) this.lastKnown = stored.manifest;
    else await this.replaceLost();
  }

  /** Only the manifest locates evicted records. A log without any is uploaded again instead. */
  private async replaceLost(): Promise<void> {
    const { lastKnown: manifest, partition: { log } } = this;
    if (manifest?.writer.generation !== this.generation) return;
    this.context.logger.warn("replacing a manifest that the object store has lost", {
      log: log.name,
    });
    if (log.logStartOffset >= log.localStartOffset) return;
    this.stored = { manifest, tag: null };
    await this.swap(manifest);
  }

  /** Makes the next `load` necessary. */
  invalidate(): void {
    this.stored = null;
  }

  /** Writes a changed manifest. After any error it must be loaded again, and may have the change. */
  async swap(changed: Manifest): Promise<void> {
    this.requireLeading();
    if (this.exists && !this.hasFenced) this.onFencing();
    const { manifest: { version }, tag } = this.stored!;
    const manifest: Manifest = {
      ...changed,
      version: version + 1,
      writer: this.identity,
      firstWriter: this.firstWriter,
      writeId: randomId(this.context.random),
      metadataOffset: this.context.image().offset,
    };
    this.stored = null;
    try {
      this.stored = await this.view.objects.writeManifest(manifest, tag);
    } catch (error) {
      throw isStoreError(error, "conflict") ? new OvertakenError(error.message) : error;
    }
    this.lastKnown = manifest;
    this.view.adopt(this.stored);
    this.requireLeading();
  }
}
