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
  retire,
  withStart,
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

  /** Yields the entries that overlap a range. A missing or corrupt page is yielded as its summary. */
  async *extentsIn(
    manifest: Manifest,
    startOffset: number,
    endOffset = Infinity,
  ): AsyncGenerator<Entry | PageSummary> {
    const overlaps = (each: Extent) => each.nextOffset > startOffset && each.baseOffset < endOffset;
    for (const page of manifest.pages.filter(overlaps)) {
      const extents: readonly (Entry | PageSummary)[] = await this.readPage(page).catch((error) => {
        if (isStoreError(error, "missing") || isStoreError(error, "corrupt")) return [page];
        throw error;
      });
      yield* extents.filter(overlaps);
    }
    yield* manifest.entries.filter(overlaps);
  }

  /**
   * Returns the manifest with `added` in place of the entries that they overlap, which are retired.
   * The pages from there on become unlisted, because retiring a page would delete all of its entries.
   */
  async replaced(manifest: Manifest, added: readonly Entry[], nowMs: number): Promise<Manifest> {
    const isBefore = ({ nextOffset }: Extent) => nextOffset <= added[0].baseOffset;
    const isAfter = ({ baseOffset }: Extent) => baseOffset >= added.at(-1)!.nextOffset;
    const pages = manifest.pages.filter(isBefore);
    const rest = await Array.fromAsync(this.extentsIn(manifest, pages.at(-1)?.nextOffset ?? 0));
    const entries = [...rest.filter(isBefore), ...added, ...rest.filter(isAfter)].map((each) => {
      if ("chunks" in each) return each;
      throw new StoreError("missing", `${this.prefix}${each.name} is missing or corrupt`);
    });
    const overlapped = rest.filter((each) => !isBefore(each) && !isAfter(each));
    // If they start inside an entry, the earlier records have been deleted.
    const [{ baseOffset }] = added;
    const changed = { ...manifest, pages, entries, retired: retire(manifest, overlapped, nowMs) };
    return overlapped[0].baseOffset < baseOffset
      ? withStart(changed, baseOffset, [], nowMs)
      : changed;
  }

  /** Returns the sizes of the stored objects, by name. */
  async listSizes(): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    for await (const { objects } of listPages(this.store, this.prefix)) {
      for (const { key, size } of objects) sizes.set(key.slice(this.prefix.length), size);
    }
    return sizes;
  }

  /** Returns the names of the stored objects that the manifest neither lists nor has retired. */
  async findUnlisted(manifest: Manifest): Promise<string[]> {
    const unlisted = new Set((await this.listSizes()).keys());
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
