/** What a drain, a rebalance or a leader election would change. */
import type { PlannedBroker, ReassignmentPlan } from "../../../api/reassignments.ts";
import { bytes, count, duration } from "../../format.ts";
import { pluralize, texts } from "../../text.ts";
import { partitionName } from "./partitions.tsx";

const useText = texts({
  copies: (replicas: number, size: string) => `Copies ${pluralize(replicas, "replica")} (${size}).`,
  unknownSize: "size unknown",
  leaderChanges: (n: number) => `Changes the leader of ${pluralize(n, "partition")}.`,
  noCopies: "No data is copied.",
  takes: (time: string) => `With this throttle, it takes at least ${time}.`,
  broker: "Broker",
  offline: "offline",
  replicas: "Replicas",
  leaders: "Leaders",
  receives: "Receives",
  partition: "Partition",
  leader: "Leader",
  changed: (n: number) => pluralize(n, "changed partition"),
  more: (n: number) => `and ${count(n)} more`,
}, {
  copies: (replicas: number, size: string) => `将复制 ${count(replicas)} 个副本（${size}）。`,
  unknownSize: "大小未知",
  leaderChanges: (n: number) => `将切换 ${count(n)} 个分区的 Leader。`,
  noCopies: "不复制数据。",
  takes: (time: string) => `按此限速至少需要 ${time}。`,
  broker: "Broker",
  offline: "已离线",
  replicas: "副本",
  leaders: "Leader",
  receives: "接收数据",
  partition: "分区",
  leader: "Leader",
  changed: (n: number) => `${count(n)} 个变更的分区`,
  more: (n: number) => `另有 ${count(n)} 个`,
});

export function Transition({ before, after }: { readonly before: string; readonly after: string }) {
  if (before === after) return <span className="muted">{before}</span>;
  return (
    <span className="transition">
      <span className="muted">{before} →</span> <strong>{after}</strong>
    </span>
  );
}

function BrokerChanges({ plan: { brokers, newReplicas } }: { readonly plan: ReassignmentPlan }) {
  const text = useText();
  const counts = ({ before, after }: PlannedBroker["replicas"]) => (
    <Transition before={count(before)} after={count(after)} />
  );
  return (
    <table className="changes">
      <thead>
        <tr>
          <th>{text.broker}</th>
          <th>{text.replicas}</th>
          <th>{text.leaders}</th>
          {newReplicas > 0 && <th>{text.receives}</th>}
        </tr>
      </thead>
      <tbody>
        {brokers.map(({ id, rack, isUp, replicas, leaders, bytesIn }) => (
          <tr key={id}>
            <td>
              {id} {rack !== null && <span className="tag">{rack}</span>}{" "}
              {!isUp && <span className="tag" data-kind="bad">{text.offline}</span>}
            </td>
            <td>{counts(replicas)}</td>
            <td>{counts(leaders)}</td>
            {newReplicas > 0 && <td>{bytesIn === null ? "–" : bytes(bytesIn)}</td>}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function PartitionChanges({ plan }: { readonly plan: ReassignmentPlan }) {
  const text = useText();
  const { partitions, partitionsChanged } = plan;
  const more = partitionsChanged - partitions.length;
  const leader = (id: number) => id < 0 ? "–" : String(id);
  return (
    <details className="planned-partitions">
      <summary>{text.changed(partitionsChanged)}</summary>
      <div className="scrollable" role="group" aria-label={text.partition} tabIndex={0}>
        <table className="changes">
          <thead>
            <tr>
              <th>{text.partition}</th>
              <th>{text.replicas}</th>
              <th>{text.leader}</th>
            </tr>
          </thead>
          <tbody>
            {partitions.map((each) => (
              <tr key={partitionName(each)}>
                <td>{partitionName(each)}</td>
                <td>
                  <Transition before={each.before.join(", ")} after={each.after.join(", ")} />
                </td>
                <td>
                  <Transition before={leader(each.leaderBefore)} after={leader(each.leaderAfter)} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
        {more > 0 && <p className="muted">{text.more(more)}</p>}
      </div>
    </details>
  );
}

export function PlanPreview({ plan }: { readonly plan: ReassignmentPlan }) {
  const text = useText();
  const { newReplicas, leaderChanges, bytesToCopy, durationMsMin } = plan;
  const size = bytesToCopy === null ? text.unknownSize : bytes(bytesToCopy);
  const sentences = [
    newReplicas > 0 ? text.copies(newReplicas, size) : text.noCopies,
    leaderChanges > 0 && text.leaderChanges(leaderChanges),
    durationMsMin && text.takes(duration(durationMsMin / 1000)),
  ];
  return (
    <div className="stack-small">
      <p>{sentences.filter(Boolean).join(" ")}</p>
      <BrokerChanges plan={plan} />
      <PartitionChanges plan={plan} />
    </div>
  );
}
