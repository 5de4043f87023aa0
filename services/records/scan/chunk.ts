/**
 * Searches one chunk of a partition: decompresses, parses and matches its records. This runs in a
 * worker, so the input and output are plain data, and matches are returned already serialized.
 */
import type { FetchedBatches } from "../../../client/consumer/fetch.ts";
import { EXPORT_WRITERS, type ExportFormat } from "../../../client/record_files/write.ts";
import type { Mask } from "../../../config/mask_fields.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../../protocol/records/read.ts";
import type { RecordFilter } from "../../console/api/searches.ts";
import type { Unreadable } from "../../console/api/records.ts";
import { DISPLAY_BYTES_MAX, type Format } from "../content.ts";
import { Masks } from "../masks.ts";
import { RecordView } from "../record_view.ts";
import {
  type BatchFilter,
  storedBatches,
  type StoredRecord,
} from "../../../client/consumer/stored_records.ts";
import { Matcher } from "./matcher.ts";
import {
  mayHaveSchemaId,
  type PortableSchema,
  type RequiredSchema,
  schemaReader,
} from "./portable_schemas.ts";
import { nextSelected, type Selection } from "./selection.ts";

/** What to search for and how to render the matches. */
export interface SearchSpec {
  readonly topic: string;
  readonly filter: RecordFilter;
  /** Unix time in milliseconds; `toTime` is exclusive. */
  readonly fromTime: number;
  readonly toTime: number;
  readonly selection?: Selection;
  readonly masks: readonly Mask[];
  readonly keyFormat: Format;
  readonly valueFormat: Format;
  /** Set for an export, which neither truncates nor skips a record. */
  readonly export?: {
    readonly format: ExportFormat;
    /** The topic's ID when the export started. */
    readonly topicId: string;
    readonly partitionCount: number;
  };
}

export interface Chunk {
  readonly spec: SearchSpec;
  readonly schemas: readonly PortableSchema[];
  readonly partition: number;
  readonly fetched: FetchedBatches;
  /** The offsets to search; `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  /** Which matches to keep if they exceed the limits. */
  readonly keep: "first" | "last";
  readonly matchesMax: number;
  readonly charactersMax: number;
}

export interface Match {
  readonly offset: number;
  readonly timestamp: number;
  /** The record, as JSON or a line of CSV. */
  readonly text: string;
}

export interface ChunkResult {
  /** In offset order. */
  readonly found: readonly Match[];
  /**
   * The offsets that were searched. The rest of the chunk was omitted because of the match limits.
   */
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  readonly records: number;
  /** The timestamp range of the searched records, or Infinity and -Infinity if there were none. */
  readonly firstTime: number;
  readonly lastTime: number;
  readonly unreadable: readonly Unreadable[];
  /** Whether compaction has removed some of the offsets that were searched. */
  readonly hasGaps: boolean;
  /** If this is not empty, the chunk must be searched again with these schemas. */
  readonly needed: readonly RequiredSchema[];
}

/** Collects the first or last matches, up to the limits. */
class Matches {
  found: Match[] = [];
  private characters = 0;
  /** The offset after the last dropped match, or null if none was dropped. */
  edge: number | null = null;

  constructor(private readonly chunk: Chunk) {}

  get isFull(): boolean {
    const { matchesMax, charactersMax } = this.chunk;
    return this.found.length >= matchesMax || this.characters >= charactersMax;
  }

  add(each: Match): void {
    this.found.push(each);
    this.characters += each.text.length;
    if (this.chunk.keep === "first") return;
    const { matchesMax, charactersMax } = this.chunk;
    while (
      this.found.length > matchesMax ||
      (this.found.length > 1 && this.characters > charactersMax)
    ) {
      const dropped = this.found.shift()!;
      this.characters -= dropped.text.length;
      this.edge = dropped.offset + 1;
    }
  }
}

function batchFilterOf({ fromTime, toTime }: SearchSpec, matcher: Matcher): BatchFilter {
  return {
    batch: (batch) =>
      !batch.isControl && batch.maxTimestamp >= fromTime &&
      !(batch.isLogAppendTime && batch.maxTimestamp >= toTime),
    data: (data, batch) => matcher.mayMatch(data) || mayHaveSchemaId(data, batch),
  };
}

function isInRange(
  partition: number,
  { timestamp, offset }: StoredRecord,
  { fromTime, toTime, selection }: SearchSpec,
): boolean {
  return timestamp >= fromTime && timestamp < toTime &&
    nextSelected(selection, partition, offset) === offset;
}

export async function searchChunk(chunk: Chunk): Promise<ChunkResult> {
  const { decode, needed } = await schemaReader(chunk.schemas);
  const { spec, partition, fetched, from, to, keep } = chunk;
  const { topic, filter } = spec;
  const masks = new Masks(spec.masks, topic);
  const matcher = new Matcher(filter, masks, spec);
  const isExport = spec.export !== undefined;
  const writer = EXPORT_WRITERS[spec.export?.format ?? "jsonl"];
  const view = new RecordView({
    topic,
    masks,
    keyFormat: spec.keyFormat,
    valueFormat: spec.valueFormat,
    bytesMax: isExport ? Infinity : DISPLAY_BYTES_MAX,
    withOriginal: isExport,
    decode,
  });
  const matches = new Matches(chunk);
  const unreadable: Unreadable[] = [];
  let bytes = 0;
  let records = 0;
  let next = from;
  let firstTime = Infinity;
  let lastTime = -Infinity;
  let hasGaps = false;
  const result = (to: number): ChunkResult => ({
    found: matches.found,
    from: matches.edge ?? from,
    to,
    bytes,
    records,
    firstTime,
    lastTime,
    unreadable,
    hasGaps,
    needed: [...needed.values()],
  });
  const batchBytesMax = isExport ? MAX_DECOMPRESSED_BATCH_BYTES : undefined;
  for (const batch of storedBatches(fetched, from, batchFilterOf(spec, matcher), batchBytesMax)) {
    hasGaps ||= batch.hasGaps || batch.nextOffset - batch.recordCount > next;
    bytes += batch.bytes;
    records += batch.recordCount;
    if (batch.firstTime < firstTime) firstTime = batch.firstTime;
    if (batch.unreadable !== null && batch.unreadable.offset < to) {
      const { offset, lastOffset, reason } = batch.unreadable;
      const offsets = { offset: String(offset), lastOffset: String(lastOffset) };
      unreadable.push({ partition, ...offsets, reason });
    }
    for (const record of batch.records) {
      if (record.offset >= to) break;
      if (!isInRange(partition, record, spec)) continue;
      const isCommitted = record.transaction === null || record.transaction === "committed";
      if (filter.isolation === "committed" && !isCommitted) continue;
      const decoded = view.decode(record);
      if (decoded instanceof Promise || !matcher.matches(decoded)) continue;
      const rendered = view.renderDecoded(partition, decoded);
      if (spec.export !== undefined) rendered.partitionCount = spec.export.partitionCount;
      const text = writer.format(rendered);
      matches.add({ offset: record.offset, timestamp: record.timestamp, text });
      if (keep === "first" && matches.isFull) {
        lastTime = Math.max(lastTime, record.timestamp);
        return result(record.offset + 1);
      }
    }
    if (batch.lastTime > lastTime) lastTime = batch.lastTime;
    next = Math.min(to, batch.nextOffset);
    if (next === to) break;
  }
  return result(next);
}
