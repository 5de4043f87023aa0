/** This broker's copy of a partition's manifest and of the pages that are being read. */
import { StoreError } from "../../lib/object_store/object_store.ts";
import type { Entry, Manifest, OffsetRange, PageSummary } from "../../storage/remote/manifest.ts";
import type { PartitionObjects, StoredManifest } from "../../storage/remote/partition_objects.ts";
import { RemotePendingError } from "../replicas/partition_tier.ts";
import type { TieringContext } from "./context.ts";

/** Reads for consumers are repeated at most this often, whether they failed or found nothing new. */
const RELOAD_INTERVAL_MS = 1000;

const PAGES_MAX = 16;
const PAGE_IDLE_MS_MAX = 60_000;

/** A read that consumers wait for. */
interface Load<T> {
  readonly done: Promise<void>;
  outcome: { readonly value: T } | { readonly error: unknown } | null;
  /** When it ended or, for a page, was last used; on the monotonic clock. */
  atMs: number;
}

export class ManifestView {
  /** Null until the manifest has been read. */
  stored: StoredManifest | null = null;
  /** Covers the listed objects that the store has lost, and whose records the leader still has. */
  lost: OffsetRange | null = null;
  private reload: Load<unknown> | null = null;
  private pages: Map<string, Load<Entry[]>> | null = null;

  /** @param onLoaded Called after a read for consumers, with its error if it has failed. */
  constructor(
    private readonly context: Pick<TieringContext, "clock">,
    readonly objects: PartitionObjects,
    private readonly onLoaded: (error: unknown) => void,
  ) {}

  get manifest(): Manifest | null {
    return this.stored?.manifest ?? null;
  }

  /** Reads the manifest from the store. Throws `StoreError`. */
  async read(): Promise<StoredManifest> {
    const before = this.stored;
    const stored = await this.objects.readManifest();
    if (this.stored === before) this.stored = stored;
    else this.adopt(stored);
    return stored;
  }

  clear(): void {
    this.stored = this.reload = null;
  }

  /** Responses may arrive out of order, so an older version is ignored. */
  adopt(stored: StoredManifest): void {
    if (stored.manifest.version >= (this.manifest?.version ?? 0)) this.stored = stored;
  }

  /** Throws `RemotePendingError`, or the error of the latest read. */
  require(): Manifest {
    if (this.stored === null) this.requireRecent();
    return this.stored!.manifest;
  }

  /** Like `require`, but returns only if the manifest has just been read. */
  requireRecent(): void {
    if (this.reload === null || this.isOld(this.reload)) this.reload = this.start(this.read());
    resultOf(this.reload);
  }

  /** Returns the unexpired entries of a page. Throws like `require`. */
  requirePage(page: PageSummary): readonly Entry[] {
    const pages = this.pages ??= new Map();
    let load = pages.get(page.name);
    if (load === undefined || (this.isOld(load) && "error" in load.outcome!)) {
      load = this.start(this.objects.readPage(page));
    }
    pages.delete(page.name);
    pages.set(page.name, load);
    if (pages.size > PAGES_MAX) pages.delete(pages.keys().next().value!);
    const entries: Entry[] = resultOf(load);
    load.atMs = this.context.clock.monotonic();
    return entries;
  }

  dropIdlePages(): void {
    for (const [name, { atMs }] of this.pages ?? []) {
      if (this.context.clock.monotonic() - atMs >= PAGE_IDLE_MS_MAX) this.pages!.delete(name);
    }
  }

  private isOld({ outcome, atMs }: Load<unknown>): boolean {
    return outcome !== null && this.context.clock.monotonic() - atMs >= RELOAD_INTERVAL_MS;
  }

  private start<T>(reading: Promise<T>): Load<T> {
    const settle = (outcome: Load<T>["outcome"], error: unknown) => {
      load.outcome = outcome;
      load.atMs = this.context.clock.monotonic();
      this.onLoaded(error);
    };
    const done = reading.then(
      (value) => settle({ value }, null),
      (error) => settle({ error }, error),
    );
    const load: Load<T> = { done, outcome: null, atMs: Infinity };
    return load;
  }
}

function resultOf<T>({ outcome, done }: Load<T>): T {
  if (outcome === null) throw new RemotePendingError(done);
  if ("value" in outcome) return outcome.value;
  const { error } = outcome;
  throw error instanceof StoreError ? error : new StoreError("unavailable", String(error));
}
