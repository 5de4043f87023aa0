/** Describes a snapshot's topics, as text and as JSON. */
import { sumOf } from "../../../lib/collections/sum.ts";
import type { SnapshotTopic } from "../../../storage/backup/manifest.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { sizeText } from "../../format/size.ts";

export function formatSummary(topics: readonly SnapshotTopic[]): string {
  const partitions = topics.flatMap((topic) => topic.partitions);
  const records = sumOf(partitions, (partition) => partition.records);
  return [
    pluralize(topics.length, "topic"),
    pluralize(partitions.length, "partition"),
    pluralize(records, "record"),
  ].join(", ");
}

export function topicsJson(topics: readonly SnapshotTopic[]): object[] {
  return topics.map(({ name, id, partitions }) => ({
    name,
    id,
    partitions: partitions.map((
      { partition, startOffset, endOffset, remoteStartOffset, records },
    ) => (
      { partition, startOffset, endOffset, remoteStartOffset, records }
    )),
  }));
}

export function bytesText(
  { linkedBytes, copiedBytes }: { linkedBytes: number; copiedBytes: number },
) {
  return `${sizeText(linkedBytes)} linked, ${sizeText(copiedBytes)} copied`;
}
