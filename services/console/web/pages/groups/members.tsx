/** The members of a share group with their partitions, or of a streams group with their tasks. */
import type { GroupDetails, GroupMember } from "../../../api/groups.ts";
import { texts } from "../../text.ts";
import { type Column, Grid } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { Tooltip } from "../../ui/tooltip.tsx";

const useText = texts({
  members: "Members",
  member: "Member",
  memberId: "Member ID",
  assignment: "Assigned partitions",
  activeTasks: "Active tasks",
  standbyTasks: "Standby tasks",
  process: "Process",
  empty: "No members",
  emptyHint: "Members appear here while the group's consumers are running.",
}, {
  members: "成员",
  member: "成员",
  memberId: "成员 ID",
  assignment: "已分配分区",
  activeTasks: "活跃任务",
  standbyTasks: "备用任务",
  process: "进程",
  empty: "暂无成员",
  emptyHint: "消费者运行时，成员会显示在这里。",
});

export function MemberName({ member }: { readonly member: GroupMember }) {
  return (
    <Tooltip text={member.memberId}>
      <span>
        {member.clientId} <span className="muted">{member.host}</span>
      </span>
    </Tooltip>
  );
}

/** A cell is one line, so the tooltip has the part that does not fit. */
function Items({ items }: { readonly items: readonly string[] }) {
  if (items.length === 0) return <span className="muted">–</span>;
  return <span title={items.join(", ")}>{items.join(", ")}</span>;
}

function columnsOf(text: ReturnType<typeof useText>, isStreams: boolean): Column<GroupMember>[] {
  const name: Column<GroupMember> = {
    id: "member",
    title: text.member,
    width: "minmax(150px, 2fr)",
    cell: (member) => <MemberName member={member} />,
  };
  if (!isStreams) {
    return [name, {
      id: "id",
      title: text.memberId,
      width: "minmax(200px, 1.5fr)",
      minGridWidth: 720,
      cell: ({ memberId }) => <span className="mono">{memberId}</span>,
    }, {
      id: "assignment",
      title: text.assignment,
      width: "minmax(150px, 2fr)",
      cell: ({ assignment }) => (
        <Items
          items={(assignment ?? []).flatMap(({ topic, partitions }) =>
            partitions.map((partition) => `${topic}-${partition}`)
          )}
        />
      ),
    }];
  }
  return [name, {
    id: "process",
    title: text.process,
    width: "minmax(200px, 1.5fr)",
    minGridWidth: 800,
    cell: ({ streams }) => <span className="mono">{streams?.endpoint ?? streams?.processId}</span>,
  }, {
    id: "active",
    title: text.activeTasks,
    width: "minmax(110px, 1.5fr)",
    cell: ({ streams }) => <Items items={streams?.activeTasks ?? []} />,
  }, {
    id: "standby",
    title: text.standbyTasks,
    width: "minmax(116px, 1.5fr)",
    cell: ({ streams }) => <Items items={streams?.standbyTasks ?? []} />,
  }];
}

export function Members({ group }: { readonly group: GroupDetails }) {
  const text = useText();
  if (group.memberDetails.length === 0) {
    return <EmptyState icon="groups" title={text.empty}>{text.emptyHint}</EmptyState>;
  }
  return (
    <Grid
      label={text.members}
      columns={columnsOf(text, group.type === "Streams")}
      rows={group.memberDetails}
      keyOf={({ memberId }) => memberId}
    />
  );
}
