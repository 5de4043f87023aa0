/** The busiest topics and the groups with the most lag, with links to the full lists. */
import { useEffect, useState } from "react";
import type { Availability } from "../../../api/cluster.ts";
import type { Group, Groups } from "../../../api/groups.ts";
import type { Topic, Topics } from "../../../api/topics.ts";
import { isReplayGroupId, queueOfDelayed } from "../../data/replay_group.ts";
import { useResource } from "../../data/resource.ts";
import { duration, rate } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useTotal, useUnavailableText } from "../../text/unavailable.ts";

const useText = texts({
  busiest: "Busiest topics",
  perSecond: (n: string) => `${n} records/s`,
  measuring: "measuring…",
  noTopics: "No topics yet.",
  mostLag: "Highest consumer lag",
  lag: (records: string) => pluralize(records, "record"),
  noLag: "No consumer group has lag.",
  viewAll: "View all",
}, {
  busiest: "最繁忙的主题",
  perSecond: (n: string) => `${n} 条/秒`,
  measuring: "测量中…",
  noTopics: "暂无主题。",
  mostLag: "积压最多的消费组",
  lag: (records: string) => `${records} 条消息`,
  noLag: "所有消费组均无积压。",
  viewAll: "查看全部",
});

/** A rate needs two samples at least one second apart. */
const SECOND_SAMPLE_MS = 1_200;

interface TopProps {
  readonly pollMs: number;
}

const isPending = ({ recordsPerSecond, unavailablePartitions }: Topic) =>
  recordsPerSecond === null && unavailablePartitions.length === 0;

export function BusyTopics({ pollMs }: TopProps) {
  const text = useText();
  const [lacksRates, setLacksRates] = useState(false);
  const { data } = useResource<Topics>(
    "topics?sort=recordsPerSecond&schemas=false&quick=true&limit=5",
    {
      pollMs: lacksRates ? SECOND_SAMPLE_MS : pollMs,
    },
  );
  useEffect(() => {
    setLacksRates(data?.items.some(isPending) ?? false);
  }, [data]);
  const rateOf = (topic: Topic) => {
    if (topic.recordsPerSecond !== null) return text.perSecond(rate(topic.recordsPerSecond));
    return isPending(topic) ? text.measuring : "–";
  };
  return (
    <section className="card">
      <div className="card-head">
        <h2>{text.busiest}</h2>
        <a href={linkTo(["topics"], { sort: "recordsPerSecond" })}>{text.viewAll}</a>
      </div>
      <ul className="rows rows-five">
        {data?.items.map((topic) => (
          <li key={topic.name}>
            <a className="clipped" href={linkTo(["topics", topic.name])}>{topic.name}</a>
            <span className="number muted">{rateOf(topic)}</span>
          </li>
        ))}
        {data?.items.length === 0 && <li className="muted">{text.noTopics}</li>}
      </ul>
    </section>
  );
}

/** A group whose lag is unknown may have the most lag, unless it has no committed offsets. */
const mayLag = ({ lag, topics }: Group) => lag === null ? topics !== 0 : lag > 0;

export function LaggingGroups({ pollMs }: TopProps) {
  const text = useText();
  const { data } = useResource<Groups>("groups?sort=lagSeconds&limit=5", { pollMs });
  const outage = useUnavailableText();
  const total = useTotal();
  const lagging = data?.items.filter((group) =>
    mayLag(group) && !isReplayGroupId(group.groupId) && !queueOfDelayed(group.groupId)
  );
  const { data: availability } = useResource<Availability>("availability");
  const isComplete = data?.unavailableCoordinators.length === 0 &&
    (data.next === null || !availability?.unavailablePartitionCount);
  return (
    <section className="card">
      <div className="card-head">
        <h2>{text.mostLag}</h2>
        <a href={linkTo(["groups"], { sort: "lagSeconds" })}>{text.viewAll}</a>
      </div>
      <ul className="rows rows-five">
        {lagging?.map(({ groupId, lag, lagSeconds, unavailablePartitions }) => (
          <li key={groupId}>
            <a className="clipped" href={linkTo(["groups", groupId])}>{groupId}</a>
            <span className="number muted">
              {lagSeconds !== null && `${total(lagSeconds, unavailablePartitions, duration)}, `}
              {lag === null ? outage.lagUnknown : text.lag(total(lag, unavailablePartitions))}
            </span>
          </li>
        ))}
        {lagging?.length === 0 && isComplete && <li className="muted">{text.noLag}</li>}
        {data && !isComplete && <li className="muted">{outage.someLagUnknown}</li>}
      </ul>
    </section>
  );
}
