/** Who reads and writes topics: shown before they are emptied or deleted. */
import type { TopicUse } from "../../../api/topics.ts";
import { linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { useUnavailableText } from "../../text/unavailable.ts";

const useText = texts({
  unused: "Nobody reads it, and no producer was seen lately.",
  groups: (n: number) => `Read by ${counted(n, "group")}: `,
  producers: (n: number) => `${counted(n, "producer")} wrote to it lately.`,
}, {
  unused: "没有消费组读取，近期也没有生产者写入。",
  groups: (n: number) => `有 ${n} 个消费组读取：`,
  producers: (n: number) => `近期有 ${n} 个生产者写入。`,
});

/** Named, before it is said that there are more. */
const NAMED_MAX = 5;

export function UsedBy({ use }: { readonly use: TopicUse }) {
  const text = useText();
  const outage = useUnavailableText();
  const { groups, unavailablePartitions, unavailableCoordinators } = use;
  const [groupCount, activeProducers] = [use.groupCount ?? 0, use.activeProducers ?? 0];
  const isComplete = unavailablePartitions.length === 0 && unavailableCoordinators.length === 0;
  if (isComplete && groupCount === 0 && activeProducers === 0) return <span>{text.unused}</span>;
  return (
    <span>
      {groupCount > 0 && text.groups(groupCount)}
      {groups.slice(0, NAMED_MAX).map(({ groupId }, i) => (
        <span key={groupId}>
          {i > 0 && ", "}
          <a href={linkTo(["groups", groupId])}>{groupId}</a>
        </span>
      ))}
      {groupCount > NAMED_MAX && "…"}
      {groupCount > 0 && ". "}
      {activeProducers > 0 && text.producers(activeProducers)}
      {!isComplete && ` ${outage.usage}`}
    </span>
  );
}
