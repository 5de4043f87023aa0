/** What is busiest, and who is furthest behind: the ways into both lists. */
import { useEffect, useState } from "react";
import type { Availability } from "../../../api/cluster.ts";
import type { Groups } from "../../../api/groups.ts";
import type { Topic, Topics } from "../../../api/topics.ts";
import { useResource } from "../../data/resource.ts";
import { duration, rate } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { useTotal, useUnavailableText } from "../../text/unavailable.ts";

const useText = texts({
  busy: "Busiest topics",
  perSecond: (n: string) => `${n} records/s`,
  noTopics: "No topic yet.",
  slow: "Groups that are furthest behind",
  behind: (records: string) => counted(records, "record"),
  none: "No group is behind.",
  all: "All",
}, {
  busy: "最繁忙的主题",
  perSecond: (n: string) => `${n} 条/秒`,
  noTopics: "还没有主题。",
  slow: "积压最多的消费组",
  behind: (records: string) => `${records} 条记录`,
  none: "没有积压的消费组。",
  all: "全部",
});

/** A rate takes two looks, at least a second apart. In milliseconds. */
const SECOND_LOOK_MS = 1_200;

interface TopProps {
  /** How often it is asked for, in milliseconds. */
  readonly everyMs: number;
}

export function BusyTopics({ everyMs }: TopProps) {
  const text = useText();
  const [lacksRates, setLacksRates] = useState(false);
  const { data } = useResource<Topics>("topics?sort=recordsPerSecond&quick=true&limit=5", {
    everyMs: lacksRates ? SECOND_LOOK_MS : everyMs,
  });
  useEffect(() => {
    const isPending = ({ recordsPerSecond, unavailablePartitions }: Topic) =>
      recordsPerSecond === null && unavailablePartitions.length === 0;
    setLacksRates(data?.items.some(isPending) ?? false);
  }, [data]);
  return (
    <section className="card">
      <div className="card-head">
        <h2>{text.busy}</h2>
        <a href={linkTo(["topics"], { sort: "recordsPerSecond" })}>{text.all}</a>
      </div>
      <ul className="rows rows-five">
        {data?.items.map(({ name, recordsPerSecond }) => (
          <li key={name}>
            <a className="clipped" href={linkTo(["topics", name])}>{name}</a>
            <span className="number muted">
              {recordsPerSecond === null ? "–" : text.perSecond(rate(recordsPerSecond))}
            </span>
          </li>
        ))}
        {data?.items.length === 0 && <li className="muted">{text.noTopics}</li>}
      </ul>
    </section>
  );
}

export function SlowGroups({ everyMs }: TopProps) {
  const text = useText();
  const { data } = useResource<Groups>("groups?sort=lagSeconds&limit=5", { everyMs });
  const outage = useUnavailableText();
  const total = useTotal();
  // A group whose lag is unknown may be the one that is furthest behind.
  const behind = data?.items.filter(({ lag }) => lag !== 0);
  const { data: availability } = useResource<Availability>("availability");
  const isComplete = data?.unavailableCoordinators.length === 0 &&
    (data.next === null || !availability?.unavailablePartitionCount);
  return (
    <section className="card">
      <div className="card-head">
        <h2>{text.slow}</h2>
        <a href={linkTo(["groups"], { sort: "lagSeconds" })}>{text.all}</a>
      </div>
      <ul className="rows rows-five">
        {behind?.map(({ groupId, lag, lagSeconds, unavailablePartitions }) => (
          <li key={groupId}>
            <a className="clipped" href={linkTo(["groups", groupId])}>{groupId}</a>
            <span className="number muted">
              {lagSeconds !== null && `${total(lagSeconds, unavailablePartitions, duration)}, `}
              {lag === null ? outage.lagUnknown : text.behind(total(lag, unavailablePartitions))}
            </span>
          </li>
        ))}
        {behind?.length === 0 && isComplete && <li className="muted">{text.none}</li>}
        {data && !isComplete && <li className="muted">{outage.someLagUnknown}</li>}
      </ul>
    </section>
  );
}
