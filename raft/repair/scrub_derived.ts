/** Verifies the files of an open metadata log that are derived from its segments. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { tryReadInBackground } from "../../storage/checked_file.ts";
import { LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA } from "../../storage/text_formats.ts";
import { DERIVED_NAME, namesIn } from "../log/quarantine.ts";
import { isWellFormed } from "../log/derived_files.ts";
import type { FileDamage } from "../log/log_health.ts";
import type { SegmentLayout } from "../log/raft_log.ts";

const INVALID = "the file is missing, unreadable or corrupt";

interface IndexFormat {
  readonly entryBytes: number;
  /** The position of the relative offset within an entry. */
  readonly offsetAt: number;
  matches(entries: DataView, at: number, batch: BatchView, position: number): boolean;
}

/** The offset index and the time index, in the order of `SegmentLayout.paths`. */
const FORMATS: readonly IndexFormat[] = [
  {
    entryBytes: 8,
    offsetAt: 0,
    matches: (entries, at, _, position) => entries.getInt32(at + 4) === position,
  },
  {
    entryBytes: 12,
    offsetAt: 8,
    matches: (entries, at, batch) => Number(entries.getBigInt64(at)) === batch.maxTimestamp,
  },
];

/** Compares an index with the batches of its segment. A missing entry only makes lookups slower. */
export class IndexCheck {
  private readonly entries: DataView;
  private at = 0;
  private isValid: boolean;

  private constructor(
    private readonly segment: SegmentLayout,
    private readonly path: string,
    private readonly format: IndexFormat,
    bytes: Uint8Array | null,
  ) {
    this.isValid = bytes !== null && bytes.length % format.entryBytes === 0;
    this.entries = new DataView((bytes ?? new Uint8Array()).slice().buffer);
  }

  static load(files: FileSystem, segment: SegmentLayout): Promise<IndexCheck[]> {
    return Promise.all(FORMATS.map(async (format, i) => {
      const path = segment.paths[i + 1];
      const bytes = (await tryReadInBackground(files, path))?.subarray(0, segment.indexBytes[i]);
      return new IndexCheck(segment, path, format, bytes ?? null);
    }));
  }

  onBatch(batch: BatchView, position: number): void {
    const { entries, format, segment } = this;
    for (; this.isValid && this.at < entries.byteLength; this.at += format.entryBytes) {
      const offset = segment.baseOffset + entries.getInt32(this.at + format.offsetAt);
      if (offset > batch.lastOffset) return;
      this.isValid = offset >= batch.baseOffset &&
        format.matches(entries, this.at, batch, position);
    }
  }

  /** The result after the last batch. */
  get damage(): FileDamage | null {
    const { entries, format, segment, at } = this;
    const hasExtraEntries = this.isValid && at < entries.byteLength &&
      segment.baseOffset + entries.getInt32(at + format.offsetAt) >= segment.offsetLimit();
    return this.isValid && !hasExtraEntries ? null : { path: this.path, reason: INVALID };
  }
}

/** Verifies the derived files other than indexes. */
export async function scrubSmallFiles(
  files: FileSystem,
  directory: string,
): Promise<FileDamage | null> {
  const optional = namesIn(files, directory).filter((name) =>
    DERIVED_NAME.test(name) && !name.endsWith("index")
  );
  const required = [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT];
  for (const name of new Set([...required, ...optional])) {
    const path = joinPath(directory, name);
    if (isWellFormed(name, await tryReadInBackground(files, path))) continue;
    if (required.includes(name) || files.exists(path)) return { path, reason: INVALID };
  }
  return null;
}
