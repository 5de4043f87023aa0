/** A group's offset, lag and consumers in each partition. */
import type { GroupDetails, GroupMember, GroupPartition } from "../../../api/groups.ts";
import { useHasRole } from "../../data/me.ts";
import { count } from "../../format.ts";
import { linkTo, navigate } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { type Column, Grid } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { MemberName } from "./members.tsx";
import { nextRecordLink } from "./record_link.ts";
import { TimeLag } from "./state.tsx";

const useText = texts({
  topic: "Topic",
  partition: "Partition",
  committed: "Committed offset",
  start: "Start offset",
  end: "End offset",
  lag: "Lag",
  timeLag: "Time lag",
  member: "Member",
  members: (n: number) => pluralize(n, "member"),
  unassigned: "unassigned",
  noOffsets: "No committed offsets",
  noOffsetsHint: "This group has not committed any offsets yet.",
  noPartitions: "No partitions",
  noPartitionsHint: "Partitions appear here when a member subscribes to an existing topic.",
}, {
  topic: "主题",
  partition: "分区",
  committed: "已提交位移",
  start: "起始位移",
  end: "结束位移",
  lag: "积压",
  timeLag: "积压时间",
  member: "成员",
  members: (n: number) => `${n} 个成员`,
  unassigned: "未分配",
  noOffsets: "暂无已提交位移",
  noOffsetsHint: "该消费组尚未提交任何位移。",
  noPartitions: "暂无分区",
  noPartitionsHint: "成员订阅已存在的主题后，分区就会显示在这里。",
});

/** Returns the members of each partition, by `topic-partition`. A share group can have several. */
function consumersOf(members: readonly GroupMember[]): Map<string, GroupMember[]> {
  const consumers = new Map<string, GroupMember[]>();
  for (const member of members) {
    for (const { topic, partitions } of member.assignment ?? []) {
      for (const partition of partitions) {
        const key = `${topic}-${partition}`;
        if (consumers.get(key)?.push(member) === undefined) consumers.set(key, [member]);
      }
    }
  }
  return consumers;
}

function PartitionTimeLag({ row }: { readonly row: GroupPartition }) {
  const isStalled = row.problems.some(({ code }) =>
    code === "noProgress" || code === "openTransaction"
  );
  return <TimeLag seconds={row.lagSeconds} trend={row.trend} isStalled={isStalled} />;
}

function columnsOf(
  text: ReturnType<typeof useText>,
  group: GroupDetails,
  canRead: boolean,
): Column<GroupPartition>[] {
  const consumers = consumersOf(group.memberDetails);
  return [
    {
      id: "topic",
      title: text.topic,
      width: "minmax(130px, 2fr)",
      cell: ({ topic }) => <a href={linkTo(["topics", topic])} tabIndex={-1}>{topic}</a>,
    },
    {
      id: "partition",
      title: text.partition,
      width: "80px",
      isNumber: true,
      cell: ({ partition }) => partition,
    },
    {
      id: "committed",
      title: group.share ? text.start : text.committed,
      width: "minmax(126px, 1fr)",
      isNumber: true,
      minGridWidth: 640,
      cell: (row) =>
        row.nextRecord === null || !canRead
          ? row.committed ?? "–"
          : <a href={nextRecordLink(row)} tabIndex={-1}>{row.committed}</a>,
    },
    {
      id: "end",
      title: text.end,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      minGridWidth: 720,
      cell: ({ end }) => end ?? "–",
    },
    {
      id: "lag",
      title: text.lag,
      width: "minmax(76px, 1fr)",
      isNumber: true,
      cell: ({ lag }) => lag === null ? "–" : count(lag),
    },
    {
      id: "seconds",
      title: text.timeLag,
      width: "minmax(176px, 1.4fr)",
      isNumber: true,
      minGridWidth: 480,
      cell: (row) => <PartitionTimeLag row={row} />,
    },
    {
      id: "member",
      title: text.member,
      width: "minmax(130px, 1.6fr)",
      minGridWidth: 880,
      cell: ({ topic, partition }) => {
        const members = consumers.get(`${topic}-${partition}`) ?? [];
        if (members.length === 0) return <span className="muted">{text.unassigned}</span>;
        return members.length > 1
          ? text.members(members.length)
          : <MemberName member={members[0]} />;
      },
    },
  ];
}

export function GroupPartitions({ group }: { readonly group: GroupDetails }) {
  const text = useText();
  const canRead = useHasRole("read");
  if (group.partitions.length === 0) {
    return group.share
      ? <EmptyState icon="groups" title={text.noPartitions}>{text.noPartitionsHint}</EmptyState>
      : <EmptyState icon="groups" title={text.noOffsets}>{text.noOffsetsHint}</EmptyState>;
  }
  return (
    <Grid
      label={group.groupId}
      columns={columnsOf(text, group, canRead)}
      rows={group.partitions}
      keyOf={({ topic, partition }) => `${topic}-${partition}`}
      onOpen={canRead ? (row) => navigate(nextRecordLink(row)) : undefined}
    />
  );
}
