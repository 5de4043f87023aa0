/** The part of a preview that says how much data a change deletes, and who has not consumed it. */
import type { DataLoss } from "../../../api/data_loss.ts";
import { bytes, count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useUnavailableText } from "../../text/unavailable.ts";

const useText = texts({
  retention: (amount: string) => `Eligible for deletion: ${amount}`,
  compaction: (amount: string) => `Eligible for compaction: ${amount}`,
  deleted: (amount: string) => `To be deleted: ${amount}`,
  retentionNote: "Retention deletes whole segments, so some records may be kept longer.",
  compactionNote: "Compaction keeps only the latest record of each key, and deletes records " +
    "without a key. How many remain is unknown.",
  remoteDeletionNote: "These records exist only in remote storage.",
  incomplete: "Some partitions are unavailable or hidden from you, so more may be affected.",
  nothing: "No existing records are affected.",
  amount: (records: string, size: string) => `${records}, ${size}`,
  records: (n: number) => pluralize(n, "record"),
  about: (value: string) => `about ${value}`,
  unknownRecords: "an unknown number of records",
  unknownSize: "size unknown",
  topics: (n: number) => `In ${pluralize(n, "topic")}:`,
  groups: (n: number) => `Not yet consumed by ${pluralize(n, "group")}:`,
  noGroups: "No consumer group still has to read these records.",
  otherGroups: "Groups that are not shown may not have consumed these records.",
  more: (n: number) => `and ${count(n)} more`,
}, {
  retention: (amount: string) => `将可被删除：${amount}`,
  compaction: (amount: string) => `将参与 compact：${amount}`,
  deleted: (amount: string) => `将删除：${amount}`,
  retentionNote: "保留策略按整个日志段删除，部分消息可能会多保留一段时间。",
  compactionNote: "compact 只保留每个 Key 的最新消息，并删除没有 Key 的消息；剩余条数未知。",
  remoteDeletionNote: "这些消息只存在于远程存储中。",
  incomplete: "部分分区不可用或你无权查看，实际影响可能更大。",
  nothing: "现有消息不受影响。",
  amount: (records: string, size: string) => `${records}，${size}`,
  records: (n: number) => `${count(n)} 条消息`,
  about: (value: string) => `约 ${value}`,
  unknownRecords: "消息数未知",
  unknownSize: "大小未知",
  topics: (n: number) => `涉及 ${count(n)} 个主题：`,
  groups: (n: number) => `${count(n)} 个消费组尚未消费：`,
  noGroups: "没有消费组还需要读取这些消息。",
  otherGroups: "可能还有未列出的消费组尚未消费这些消息。",
  more: (n: number) => `另有 ${count(n)} 个`,
});

/** The maximum number of topics, and of groups, that are named. */
const LISTED_MAX = 5;

interface Planned {
  readonly dataLoss: readonly DataLoss[] | null;
}

/** Whether the previewed changes delete records, or may do so. */
export function deletesData(plans: readonly (Planned | null)[]): boolean {
  return plans.some((plan) => plan?.dataLoss?.some(({ records }) => records !== 0));
}

const sum = (values: readonly (number | null)[]) =>
  values.reduce<number>((total, value) => total + (value ?? 0), 0);

/** Adds up the losses of several topics that have the same cause. */
function merge(losses: readonly DataLoss[]): DataLoss {
  if (losses.length === 1) return losses[0];
  const isComplete = losses.every((loss) => loss.isComplete);
  const records = sum(losses.map((loss) => loss.records));
  const groups = Array.from(
    Map.groupBy(losses.flatMap((loss) => loss.groups), ({ groupId }) => groupId),
    ([groupId, parts]) => ({ groupId, records: sum(parts.map((part) => part.records)) }),
  );
  return {
    cause: losses[0].cause,
    records: records === 0 && !isComplete ? null : records,
    areRecordsEstimated: losses.some((loss) => loss.areRecordsEstimated),
    bytes: losses.some((loss) => loss.bytes === null)
      ? null
      : sum(losses.map((loss) => loss.bytes)),
    areBytesEstimated: losses.some((loss) => loss.areBytesEstimated),
    isComplete,
    topics: losses.flatMap((loss) => loss.topics),
    topicCount: sum(losses.map((loss) => loss.topicCount)),
    groups,
    groupCount: Math.max(groups.length, ...losses.map((loss) => loss.groupCount)),
    areGroupsComplete: losses.every((loss) =>
      loss.areGroupsComplete && loss.groups.length === loss.groupCount
    ),
  };
}

interface LargestProps {
  readonly title: string;
  readonly section: "topics" | "groups";
  readonly items: readonly { readonly name: string; readonly records: number }[];
  readonly total: number;
  readonly format: (records: number) => string;
}

function Largest({ title, section, items, total, format }: LargestProps) {
  const text = useText();
  const listed = items.toSorted((a, b) => b.records - a.records).slice(0, LISTED_MAX);
  return (
    <div>
      {title}
      <ul>
        {listed.map(({ name, records }) => (
          <li key={name}>
            <a href={linkTo([section, name])}>{name}</a>
            <span className="number unbroken">{format(records)}</span>
          </li>
        ))}
        {total > listed.length && <li>{text.more(total - listed.length)}</li>}
      </ul>
    </div>
  );
}

function Loss({ loss, namesTopics }: { readonly loss: DataLoss; readonly namesTopics: boolean }) {
  const text = useText();
  const { atLeast } = useUnavailableText();
  const { cause, records, isComplete, topicCount, groupCount } = loss;
  if (records === 0) return <p className="data-loss">{text.nothing}</p>;
  const estimate = (value: string, isEstimate: boolean) => isEstimate ? text.about(value) : value;
  const total = (value: string, isEstimate: boolean) =>
    isComplete || isEstimate ? estimate(value, isEstimate) : atLeast(value);
  const format = (n: number) => estimate(text.records(n), loss.areRecordsEstimated);
  const amount = text.amount(
    records === null ? text.unknownRecords : total(text.records(records), loss.areRecordsEstimated),
    loss.bytes === null ? text.unknownSize : total(bytes(loss.bytes), loss.areBytesEstimated),
  );
  const headline = cause === "retention" || cause === "compaction" ? text[cause] : text.deleted;
  return (
    <div className="data-loss" data-kind="bad">
      <strong>{headline(amount)}</strong>
      {!isComplete && <p>{text.incomplete}</p>}
      {namesTopics && topicCount > 0 && (
        <Largest
          title={text.topics(topicCount)}
          section="topics"
          items={loss.topics}
          total={topicCount}
          format={format}
        />
      )}
      {groupCount > 0 && (
        <Largest
          title={text.groups(groupCount)}
          section="groups"
          items={loss.groups.map(({ groupId, records }) => ({ name: groupId, records }))}
          total={groupCount}
          format={format}
        />
      )}
      {!loss.areGroupsComplete && <p>{text.otherGroups}</p>}
      {loss.areGroupsComplete && groupCount === 0 && <p>{text.noGroups}</p>}
      {cause !== "purge" && cause !== "delete" && <p className="muted">{text[`${cause}Note`]}</p>}
    </div>
  );
}

interface DataLossPreviewProps {
  readonly plans: readonly Planned[];
  /** Set it if the change is not about a single topic. */
  readonly namesTopics?: boolean;
}

export function DataLossPreview({ plans, namesTopics = plans.length > 1 }: DataLossPreviewProps) {
  const byCause = Map.groupBy(
    plans.flatMap(({ dataLoss }) => dataLoss ?? []),
    ({ cause }) => cause,
  );
  const losses = [...byCause.values()].map(merge);
  const actual = losses.filter(({ records }) => records !== 0);
  return (actual.length > 0 ? actual : losses.slice(0, 1))
    .map((loss) => <Loss key={loss.cause} loss={loss} namesTopics={namesTopics} />);
}
