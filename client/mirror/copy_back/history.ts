/** Checks that the source's log plus the remaining later records is a complete history of the partition. */
import { compareCommitted, compareKeys } from "../logs/compare.ts";
import { isCompacted } from "../logs/layout.ts";
import type { Tail, TailSummary } from "./tail.ts";

/** The internal topics that Kafka Streams purges: those of repartitions and of foreign-key joins. */
const PURGED_TOPIC = /-repartition$|-subscription-(registration|response)(-\d+)?-topic$/i;

/**
 * Whether the source can do without the records that were deleted here since the promotion. That holds if it has
 * deleted all earlier records too, so that its log gets no hole, or if their only consumer has purged them.
 */
export function isDeletionHarmless(
  { topic, promotionOffset, local, source }: Tail,
  committed: readonly { readonly groupId: string; readonly offset: number }[],
): boolean {
  if (promotionOffset > 0 && source.start >= promotionOffset) return true;
  const owners = committed.filter(({ groupId }) => topic.startsWith(`${groupId}-`));
  return PURGED_TOPIC.test(topic) && owners.length > 0 &&
    owners.every(({ offset }) => offset >= local.start);
}

/**
 * Compares the records before the promotion if they may differ. After a forced promotion, the source may have committed
 * a transaction that was aborted here. Compaction may have removed a tombstone that the source still needs.
 */
export async function historyProblem(
  { promotionOffset: to, local, source }: Tail,
  { gaps }: TailSummary,
  isForced: boolean,
  wasCompacted = false,
): Promise<string | null> {
  if (gaps === 0 && !isForced) return null;
  const from = Math.max(local.start, source.start);
  const hasCompaction = wasCompacted || gaps > 0 || isCompacted(local.configs) ||
    isCompacted(source.configs);
  const range = { source: source.log, mirror: local.log, from, to };
  const difference = await (hasCompaction ? compareKeys(range) : compareCommitted(range));
  if (difference === null) return null;
  return isForced
    ? `has diverged from the source at offset ${difference.offset} (${difference.reason}); ` +
      "rebuild the source from this cluster"
    : `no longer has the tombstone for the key at offset ${difference.offset} of the source, ` +
      "so that key would reappear; produce the tombstone here again";
}
