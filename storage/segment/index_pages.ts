/**
 * The pages of index files that were read last, in a bounded amount that all logs share. So an index
 * takes memory while somebody reads its segment, however many segments are kept.
 */

/** How many bytes of index files are kept in memory. */
export const INDEX_PAGES_BYTES_MAX = 32 * 1024 * 1024;

/** More pages than an index may have: 2 GiB, the limit of `segment.index.bytes`, of the smallest. */
const PAGES_PER_INDEX = 2 ** 20;

interface Page {
  readonly entries: DataView;
  /** Whether it was asked for since it was last considered for giving up. */
  isUsed: boolean;
}

export class IndexPages {
  private readonly pages = new Map<number, Page>();
  private indexes = 0;
  private bytes = 0;

  constructor(private readonly bytesMax = INDEX_PAGES_BYTES_MAX) {}

  /** How many bytes are kept at present. */
  get size(): number {
    return this.bytes;
  }

  /** What the pages of one index are kept under; what is kept under an earlier key is given up in time. */
  newKey(): number {
    return PAGES_PER_INDEX * this.indexes++;
  }

  get(key: number, page: number): DataView | undefined {
    const known = this.pages.get(key + page);
    if (known === undefined) return undefined;
    known.isUsed = true;
    return known.entries;
  }

  add(key: number, page: number, entries: DataView): void {
    this.bytes += entries.byteLength;
    this.pages.set(key + page, { entries, isUsed: false });
    if (this.bytes > this.bytesMax) this.makeRoom();
  }

  /** Gives up the oldest pages; one that was used meanwhile counts as new once more. */
  private makeRoom(): void {
    for (const [at, page] of this.pages) {
      if (this.bytes <= this.bytesMax) return;
      this.pages.delete(at);
      if (page.isUsed) this.pages.set(at, { entries: page.entries, isUsed: false });
      else this.bytes -= page.entries.byteLength;
    }
  }

  remove(key: number, page: number): void {
    const known = this.pages.get(key + page);
    if (known === undefined) return;
    this.pages.delete(key + page);
    this.bytes -= known.entries.byteLength;
  }
}
