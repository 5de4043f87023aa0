/** Reads logs as comparable entries, and derives what a `read_committed` consumer would receive. */
import { BatchView } from "../../../../protocol/records/batch.ts";
import { readRecords } from "../../../../protocol/records/read.ts";
import type { PartitionLog } from "../../../../storage/log/log.ts";
import { readBatches } from "../../core/internals.ts";

/** A record or a transaction marker. */
export interface Entry {
  readonly offset: number;
  readonly kind: "plain" | "transactional" | "commit" | "abort";
  readonly producerId: number;
  readonly key: string | null;
  readonly value: string | null;
  /** The fields that a rollback preserves. */
  readonly content: string;
  /** The fields that mirroring preserves. */
  readonly identity: string;
}

/** The last byte of a control record's type. */
const MARKER_TYPE_INDEX = 3;

const decoder = new TextDecoder();
const decode = (bytes: Uint8Array | null): string | null => bytes && decoder.decode(bytes);

export const isMarker = ({ kind }: Entry): boolean => kind === "commit" || kind === "abort";

export function readEntries(
  log: PartitionLog,
  from: number = log.logStartOffset,
  to: number = log.highWatermark,
): Entry[] {
  const entries: Entry[] = [];
  for (const [, bytes] of readBatches(log, from, to)) {
    const batch = new BatchView(bytes);
    const { isControl, isTransactional, producerId, producerEpoch, baseSequence } = batch;
    for (const record of readRecords(batch)) {
      const { offset, timestamp, headers } = record;
      if (offset < from || offset >= to) continue;
      const marker = record.key?.[MARKER_TYPE_INDEX] === 0 ? "abort" : "commit";
      const kind = isControl ? marker : isTransactional ? "transactional" : "plain";
      const [key, value] = isControl ? [null, null] : [decode(record.key), decode(record.value)];
      const content = `${key}=${value} [${headers.flat().map(decode)}] time ${timestamp}`;
      const identity = `${kind} ${content} producer ${producerId}/${producerEpoch}/${baseSequence}`;
      entries.push({ offset, kind, producerId, key, value, content, identity });
    }
  }
  return entries;
}

/** Splits the records by the next marker of their producer. Aborted records are omitted. */
export function resolveTransactions(
  entries: readonly Entry[],
): { committed: Entry[]; open: Entry[] } {
  const nextMarkers = new Map<number, Entry["kind"]>();
  const committed: Entry[] = [];
  const open: Entry[] = [];
  for (const entry of entries.toReversed()) {
    const next = nextMarkers.get(entry.producerId);
    if (isMarker(entry)) nextMarkers.set(entry.producerId, entry.kind);
    else if (entry.kind === "plain" || next === "commit") committed.push(entry);
    else if (next === undefined) open.push(entry);
  }
  return { committed: committed.reverse(), open: open.reverse() };
}

/** Returns the records that compaction must retain: each key's last committed one, unless it is a tombstone. */
export function latestRecords(entries: readonly Entry[]): Entry[] {
  const byKey = new Map(resolveTransactions(entries).committed.map((each) => [each.key, each]));
  return [...byKey.values()].filter(({ value }) => value !== null)
    .sort((a, b) => a.offset - b.offset);
}

/** Consumers rely on the index of aborted transactions, which each replica derives from the markers. */
export function abortIndexProblem(log: PartitionLog): string | null {
  const entries = readEntries(log);
  const { committed, open } = resolveTransactions(entries);
  const unaborted = new Set([...committed, ...open]);
  for (const entry of entries.filter(({ kind }) => kind === "transactional")) {
    const { offset, producerId } = entry;
    const isListed = log.abortedTransactions(log.read(offset, 1, log.highWatermark, true)!, offset)
      .some((each) => each.producerId === producerId && each.firstOffset <= offset);
    if (isListed === unaborted.has(entry)) {
      return `the abort index is incorrect at offset ${offset}`;
    }
  }
  return null;
}

/** Describes the first difference, or returns null. */
export function firstDifference(
  actual: readonly Entry[],
  expected: readonly Entry[],
  describe: (entry: Entry) => string = ({ offset, identity }) => `${offset}: ${identity}`,
): string | null {
  for (let i = 0; i < Math.max(actual.length, expected.length); i++) {
    const [found, wanted] = [actual[i], expected[i]].map((each) => each && describe(each));
    if (found !== wanted) return `found (${found ?? "nothing"}), expected (${wanted ?? "nothing"})`;
  }
  return null;
}
