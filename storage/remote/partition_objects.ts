/** Reads and writes the manifest and the pages of one partition. All methods throw `StoreError`. */
import { isStoreError, listPages, StoreError } from "../../lib/object_store/object_store.ts";
import { decodeDocument, encodeDocument } from "./document.ts";
import { MANIFEST_NAME, PAGE_SUFFIX } from "./layout.ts";
import {
  EMPTY_MANIFEST,
  type Entry,
  type Extent,
  extentsOf,
  type Manifest,
  type PageSummary,
} from "./manifest.ts";
import type { MetadataStore } from "./remote_io.ts";

export interface StoredManifest {
  readonly manifest: Manifest;
  /** The object's version in the store, or null if the partition has no manifest. */
  readonly tag: string | null;
}

export class PartitionObjects {
  /** @param prefix The result of `partitionPrefix`. */
  constructor(private readonly store: MetadataStore, readonly prefix: string) {}

  async readManifest(): Promise<StoredManifest> {
    const key = this.prefix + MANIFEST_NAME;
    const stored = await this.store.get(key);
    if (stored === null) return { manifest: EMPTY_MANIFEST, tag: null };
    return { manifest: decodeDocument<Manifest>(key, stored.bytes), tag: stored.version };
  }

  /** Throws "conflict" unless the stored manifest still has `tag`. */
  async writeManifest(manifest: Manifest, tag: string | null): Promise<StoredManifest> {
    const options = { condition: { version: tag } };
    const key = this.prefix + MANIFEST_NAME;
    return { manifest, tag: await this.store.put(key, encodeDocument(manifest), options) };
  }

  /** Returns the entries of a page that have not expired. */
  async readPage({ name, baseOffset }: PageSummary): Promise<Entry[]> {
    const entries = await this.tryReadPage(name);
    if (entries === null) throw new StoreError("missing", `${this.prefix}${name} does not exist`);
    return entries.filter((entry) => entry.baseOffset >= baseOffset);
  }

  private async tryReadPage(name: string): Promise<Entry[] | null> {
    const stored = await this.store.get(this.prefix + name);
    return stored && decodeDocument<Entry[]>(this.prefix + name, stored.bytes);
  }

  async writePage(name: string, entries: readonly Entry[]): Promise<void> {
    await this.store.put(this.prefix + name, encodeDocument(entries));
  }

  /** Yields the entries of the pages and of the manifest, in offset order. */
  async *entries(manifest: Manifest): AsyncGenerator<Entry> {
    for (const page of manifest.pages) yield* await this.readPage(page);
    yield* manifest.entries;
  }

  /**
   * Returns the manifest with only the entries that end at or before `endOffset`. The others are not
   * retired, because they may be the only copy of their records. Nothing is written.
   */
  async truncated(manifest: Manifest, endOffset: number): Promise<Manifest> {
    const isKept = ({ nextOffset }: Extent) => nextOffset <= endOffset;
    const firstDropped = extentsOf(manifest).find((each) => !isKept(each));
    if (firstDropped === undefined) return manifest;
    const isInsidePage = "head" in firstDropped && isKept(firstDropped.head);
    const candidates = isInsidePage ? await this.readPage(firstDropped) : manifest.entries;
    const entries = candidates.filter(isKept);
    const keptEnd = entries.at(-1)?.nextOffset ?? firstDropped.baseOffset;
    return {
      ...manifest,
      endOffset: keptEnd,
      epochs: manifest.epochs.filter(({ startOffset }) => startOffset < keptEnd),
      pages: manifest.pages.filter(isKept),
      entries,
      rewrite: {
        ...manifest.rewrite,
        cleanedOffset: Math.min(manifest.rewrite.cleanedOffset, keptEnd),
      },
    };
  }

  /** Returns the names of the stored objects that the manifest neither lists nor has retired. */
  async findUnlisted(manifest: Manifest): Promise<string[]> {
    const unlisted = new Set<string>();
    for await (const { objects } of listPages(this.store, this.prefix)) {
      for (const { key } of objects) unlisted.add(key.slice(this.prefix.length));
    }
    unlisted.delete(MANIFEST_NAME);
    for (const { name } of [...manifest.pages, ...manifest.retired]) unlisted.delete(name);
    for await (const { name } of this.entries(manifest)) unlisted.delete(name);
    for (const { name } of manifest.retired) {
      for (const entry of await this.entriesOfRetired(name)) unlisted.delete(entry);
    }
    return [...unlisted];
  }

  private async entriesOfRetired(name: string): Promise<string[]> {
    if (!name.endsWith(PAGE_SUFFIX)) return [];
    try {
      return (await this.tryReadPage(name))?.map((entry) => entry.name) ?? [];
    } catch (error) {
      // The entries of a corrupt page are deleted later, as unlisted objects.
      if (isStoreError(error, "corrupt")) return [];
      throw error;
    }
  }

  /** Deletes retired objects. A page goes after its entries, so that a retry still finds them. */
  async deleteRetired(names: readonly string[]): Promise<void> {
    for (const name of names) await this.delete(await this.entriesOfRetired(name));
    await this.delete(names);
  }

  async delete(names: readonly string[]): Promise<void> {
    if (names.length > 0) await this.store.delete(names.map((name) => this.prefix + name));
  }
}
