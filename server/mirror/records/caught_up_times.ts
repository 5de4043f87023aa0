/** Stores when each compacted topic last had all of the source's records, so that a new leader knows its lag. */
import { leaderReports, readMirrorReports } from "../../../client/mirror/reports.ts";
import type { CopyContext, PartitionCopy } from "./partition_copy.ts";

/** The stored time advances in steps of this share of `delete.retention.ms`, which limits metadata writes. */
const STEP_SHARE = 1 / 8;

function isWorthStoring({ partition: { log, mirror } }: PartitionCopy, atMs: number): boolean {
  return atMs - (mirror!.caughtUpAtMs ?? 0) > log.config.deleteRetentionMs * STEP_SHARE;
}

/** The leader of a topic's first partition collects the times of the others. */
export async function storeCaughtUpTimes(
  context: CopyContext,
  copies: Iterable<PartitionCopy>,
): Promise<void> {
  const due = [...copies].filter((copy) =>
    copy.partition.index === 0 && copy.isCurrent && copy.topic.state === "mirroring" &&
    copy.partition.log.config.compact && isWorthStoring(copy, copy.progress.caughtUpAtMs)
  );
  if (due.length === 0) return;
  using client = context.openLocal("mirror");
  const reports = leaderReports(await readMirrorReports(client));
  await Promise.all(
    due.filter(({ isCurrent }) => isCurrent).flatMap((copy) => {
      const { partition } = copy;
      const leaders = reports.get(partition.topic);
      const atMs = context.services.image.topicsByName.get(partition.topic)!.partitions
        .reduce((min, _, index) => Math.min(min, leaders?.get(index)?.caughtUpAtMs ?? 0), Infinity);
      return isWorthStoring(copy, atMs)
        ? context.changes.submit(partition, { kind: "caught-up", atMs })
        : [];
    }),
  );
}
