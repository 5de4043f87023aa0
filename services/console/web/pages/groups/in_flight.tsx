/** The records of a share group that have been delivered but are not finished. */
import type { GroupDetails, GroupMember, InFlightRange } from "../../../api/groups.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { type Column, Grid } from "../../ui/grid.tsx";
import { Callout, EmptyState } from "../../ui/notice.tsx";
import { MemberName } from "./members.tsx";

const useText = texts({
  inFlight: "In-flight records",
  partition: "Partition",
  offsets: "Offsets",
  state: "State",
  acquired: "Acquired",
  available: "To retry",
  archiving: "Archiving",
  deliveries: "Deliveries",
  member: "Member",
  deadline: "Lock or backoff ends",
  unknown: (partitions: string) => `In-flight records are unknown or incomplete for ${partitions}.`,
  empty: "No in-flight records",
  emptyHint: "A record is in flight from its first delivery until it is acknowledged or archived.",
}, {
  inFlight: "处理中的消息",
  partition: "分区",
  offsets: "位移",
  state: "状态",
  acquired: "已获取",
  available: "待重试",
  archiving: "归档中",
  deliveries: "投递次数",
  member: "成员",
  deadline: "锁或退避到期时间",
  unknown: (partitions: string) => `以下分区中处理中的消息未知或不完整：${partitions}。`,
  empty: "没有处理中的消息",
  emptyHint: "消息从首次投递起处于处理中，直到被确认或归档。",
});

/** The notice names at most this many partitions. */
const LISTED_MAX = 20;

type Members = ReadonlyMap<string, GroupMember>;

function useColumns(members: Members): Column<InFlightRange>[] {
  const text = useText();
  const formatTime = useTime();
  return [{
    id: "partition",
    title: text.partition,
    width: "minmax(90px, 1.5fr)",
    cell: ({ topic, partition }) => `${topic}-${partition}`,
  }, {
    id: "offsets",
    title: text.offsets,
    width: "minmax(90px, 1.5fr)",
    cell: ({ topic, partition, firstOffset, lastOffset }) => (
      <a href={linkTo(["topics", topic], { record: `${partition}-${firstOffset}` })}>
        {firstOffset}
        {lastOffset !== firstOffset && `–${lastOffset}`}
      </a>
    ),
  }, {
    id: "state",
    title: text.state,
    width: "minmax(84px, 1fr)",
    cell: ({ state }) => text[state],
  }, {
    id: "deliveries",
    title: text.deliveries,
    width: "96px",
    isNumber: true,
    cell: ({ deliveryCount }) => deliveryCount,
  }, {
    id: "member",
    title: text.member,
    width: "minmax(150px, 2fr)",
    minGridWidth: 560,
    cell: ({ memberId }) => {
      const member = memberId === null ? undefined : members.get(memberId);
      // A consumer keeps its locks after it has left the group.
      return member ? <MemberName member={member} /> : memberId ?? "–";
    },
  }, {
    id: "deadline",
    title: text.deadline,
    width: "minmax(180px, 1.5fr)",
    minGridWidth: 760,
    cell: ({ deadline }) => deadline === null ? "–" : formatTime(deadline, false),
  }];
}

type Filter = (range: InFlightRange) => boolean;

export function InFlight(
  { group, only }: { readonly group: GroupDetails; readonly only?: Filter },
) {
  const text = useText();
  const { inFlight: all = [], inFlightUnknown = [] } = group.share ?? {};
  const inFlight = only ? all.filter(only) : all;
  const columns = useColumns(new Map(group.memberDetails.map((each) => [each.memberId, each])));
  const unknown = inFlightUnknown.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => `${topic}-${partition}`)
  );
  const more = unknown.length > LISTED_MAX ? ", …" : "";
  return (
    <>
      {unknown.length > 0 && (
        <div className="bar">
          <Callout>{text.unknown(unknown.slice(0, LISTED_MAX).join(", ") + more)}</Callout>
        </div>
      )}
      {!only && inFlight.length + unknown.length === 0 && (
        <EmptyState title={text.empty}>{text.emptyHint}</EmptyState>
      )}
      {inFlight.length > 0 && (
        <Grid
          label={text.inFlight}
          columns={columns}
          rows={inFlight}
          keyOf={({ topic, partition, firstOffset }) => `${topic}-${partition}-${firstOffset}`}
        />
      )}
    </>
  );
}
