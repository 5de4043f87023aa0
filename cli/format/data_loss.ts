/** Formats the preview of the data that a change deletes. */
import { delayedJobWarnings } from "../../client/admin/data_loss/delayed_jobs.ts";
import type { DataLoss } from "../../client/admin/data_loss/summary.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { printable } from "../../lib/text/printable.ts";
import { sizeText } from "./size.ts";

const CAUSES: Readonly<Record<DataLoss["cause"], readonly [headline: string, ...notes: string[]]>> =
  {
    retention: [
      "Eligible for deletion",
      "Retention deletes whole segments, so some records may be kept longer.",
    ],
    compaction: [
      "Eligible for compaction",
      "Compaction keeps only the latest record of each key, and deletes records without a key.",
    ],
    remoteDeletion: ["To be deleted", "These records exist only in remote storage."],
    purge: ["To be deleted"],
    delete: ["To be deleted"],
  };

function lossLines(loss: DataLoss, namesTopics: boolean): string[] {
  const qualifier = (isEstimate: boolean): string =>
    isEstimate ? "about " : loss.isComplete ? "" : "at least ";
  const amount = (records: number | null): string =>
    records === null
      ? "an unknown number of records"
      : qualifier(loss.areRecordsEstimated) + pluralize(records, "record");
  const list = (title: string, total: number, items: DataLoss["topics"]): string[] => [
    title,
    ...items.map(({ name, records }) => `  ${printable(name)}: ${amount(records)}`),
    ...total > items.length ? [`  and ${total - items.length} more`] : [],
  ];
  const { bytes, topicCount, groupCount } = loss;
  const [headline, ...notes] = CAUSES[loss.cause];
  const size = bytes === null
    ? "size unknown"
    : qualifier(loss.areBytesEstimated) + sizeText(bytes);
  const lines = [`${headline}: ${amount(loss.records)}, ${size}`];
  if (!loss.isComplete) {
    lines.push("Some partitions could not be measured, so more may be affected.");
  }
  if (namesTopics && topicCount > 0) {
    lines.push(...list(`In ${pluralize(topicCount, "topic")}:`, topicCount, loss.topics));
  }
  if (groupCount > 0) {
    const groups = loss.groups.map(({ groupId: name, records }) => ({ name, records }));
    lines.push(
      ...list(`Not yet consumed by ${pluralize(groupCount, "group")}:`, groupCount, groups),
    );
  }
  if (!loss.areGroupsComplete) {
    lines.push("Groups that are not shown may not have consumed these records.");
  } else if (groupCount === 0) {
    lines.push("No group that you may describe still has to read these records.");
  }
  return [...lines, ...notes];
}

export const delayedJobLines = (...of: Parameters<typeof delayedJobWarnings>): Promise<string[]> =>
  delayedJobWarnings(...of).then((warnings) => warnings.map(({ message }) => message));

/** Set `namesTopics` if the change is not about a single topic. */
export function dataLossLines(losses: readonly DataLoss[], { namesTopics = false } = {}): string[] {
  const actual = losses.filter(({ records }) => records !== 0);
  if (actual.length === 0) return losses.length === 0 ? [] : ["No existing records are affected."];
  return actual.flatMap((loss) => lossLines(loss, namesTopics));
}
