/** A topic's consumers and producers, shown before it is purged or deleted. */
import type { TopicUsage } from "../../../api/topics.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useUnavailableText } from "../../text/unavailable.ts";

const useText = texts({
  unused: "No consumer groups or recent producers.",
  groups: (n: number) => `Consumed by ${pluralize(n, "group")}: `,
  producers: (n: number) => `${pluralize(n, "producer")} recently active.`,
}, {
  unused: "没有消费组，近期也没有生产者写入。",
  groups: (n: number) => `有 ${n} 个消费组在消费：`,
  producers: (n: number) => `近期有 ${n} 个生产者写入。`,
});

/** At most this many groups are listed. */
const LISTED_MAX = 5;

export function UsedBy({ use }: { readonly use: TopicUsage }) {
  const text = useText();
  const outage = useUnavailableText();
  const { groups, unavailablePartitions, unavailableCoordinators } = use;
  const [groupCount, activeProducers] = [use.groupCount ?? 0, use.activeProducers ?? 0];
  const isComplete = unavailablePartitions.length === 0 && unavailableCoordinators.length === 0;
  if (isComplete && groupCount === 0 && activeProducers === 0) return <span>{text.unused}</span>;
  return (
    <span>
      {groupCount > 0 && text.groups(groupCount)}
      {groups.slice(0, LISTED_MAX).map(({ groupId }, i) => (
        <span key={groupId}>
          {i > 0 && ", "}
          <a href={linkTo(["groups", groupId])}>{groupId}</a>
        </span>
      ))}
      {groupCount > LISTED_MAX && "…"}
      {groupCount > 0 && ". "}
      {activeProducers > 0 && text.producers(activeProducers)}
      {!isComplete && ` ${outage.usage}`}
    </span>
  );
}
