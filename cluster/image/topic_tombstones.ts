/**
 * The latest deleted topics. Only such a tombstone allows deleting a topic's objects.
 * They are stored in pages, because applying a config record copies its whole resource.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { topicIdOfPrefix } from "../../storage/remote/layout.ts";
import { storeStateRecord, storeStateWithPrefix } from "./incarnation.ts";
import type { MetadataImage } from "./metadata_image.ts";

const PREFIX = "takhin.remote.deleted.topics.";
const PAGE_IDS = 100;
const FULL_PAGES_MAX = 100;

/** At least this many tombstones are retained. It is also the most topics that one request deletes. */
export const RETAINED_TOMBSTONES = PAGE_IDS * FULL_PAGES_MAX;

/** The checksum covers the name, so that a renamed copy of the topic's directory does not match. */
function tombstoneOf(prefix: string): string {
  return `${topicIdOfPrefix(prefix)}:${crc32c(new TextEncoder().encode(prefix)).toString(36)}`;
}

/** Returns a test of whether a prefix is the `topicPrefix` of a deleted topic. */
export function deletedTopicsOf(image: MetadataImage): (prefix: string) => boolean {
  const all = new Set(storeStateWithPrefix(image, PREFIX).flatMap(([, page]) => page.split(",")));
  return (prefix) => all.has(tombstoneOf(prefix));
}

/** Returns the records that add tombstones. They belong in the batch that removes the topics. */
export function tombstoneRecords(
  image: MetadataImage,
  prefixes: readonly string[],
): MetadataRecord[] {
  if (prefixes.length === 0) return [];
  const pages = new Map(storeStateWithPrefix(image, PREFIX).map(([page, ids]) => [+page, ids]));
  let page = Math.max(0, ...pages.keys());
  const ids = [...pages.get(page)?.split(",") ?? [], ...prefixes.map(tombstoneOf)];
  const records: MetadataRecord[] = [];
  for (let at = 0; at < ids.length; at += PAGE_IDS, page++) {
    records.push(storeStateRecord(PREFIX + page, ids.slice(at, at + PAGE_IDS).join(",")));
    const oldest = page - FULL_PAGES_MAX - 1;
    if (pages.has(oldest)) records.push(storeStateRecord(PREFIX + oldest, null));
  }
  return records;
}
