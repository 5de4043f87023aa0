/** A consumer group's page: its lag, likely causes, and offset resets. */
import { useState } from "react";
import type { Notice } from "../../../api/common.ts";
import type { GroupDetails, GroupMember, GroupPartition } from "../../../api/groups.ts";
import { useHasRole } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { count, duration } from "../../format.ts";
import { linkTo, navigate } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useGroupsText } from "../../text/groups.ts";
import { useTotal, useUnavailableText } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { type Column, Grid } from "../../ui/grid.tsx";
import { EmptyState, Notice as InlineNotice, PageError, ServerNotice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { Tooltip } from "../../ui/tooltip.tsx";
import { DeleteGroup } from "./delete.tsx";
import { LagChart } from "./lag_chart.tsx";
import { ResetOffsets } from "./reset_offsets.tsx";
import { GroupState, TimeLag } from "./state.tsx";

const useText = texts({
  groups: "Consumer groups",
  members: (n: number) => pluralize(n, "member"),
  totalLag: (records: string) => `Lag: ${pluralize(records, "record")}`,
  totalTimeLag: (time: string) => `Time lag: ${time}`,
  resetOffsets: "Reset offsets…",
  delete: "Delete",
  topic: "Topic",
  partition: "Partition",
  committed: "Committed offset",
  end: "End offset",
  lag: "Lag",
  timeLag: "Time lag",
  member: "Member",
  unassigned: "unassigned",
  affectedPartitions: (partitions: string) => `Partitions: ${partitions}`,
  notFound: (id: string) => `Consumer group ${id} not found`,
  notFoundHint: "An empty group is deleted automatically when its offsets expire.",
  noOffsets: "No committed offsets",
  noOffsetsHint: "This group has not committed any offsets yet.",
}, {
  groups: "消费组",
  members: (n: number) => `${n} 个成员`,
  totalLag: (records: string) => `积压：${records} 条消息`,
  totalTimeLag: (time: string) => `积压时间：${time}`,
  resetOffsets: "重置消费位移…",
  delete: "删除",
  topic: "主题",
  partition: "分区",
  committed: "已提交位移",
  end: "结束位移",
  lag: "积压",
  timeLag: "积压时间",
  member: "成员",
  unassigned: "未分配",
  affectedPartitions: (partitions: string) => `分区：${partitions}`,
  notFound: (id: string) => `消费组 ${id} 不存在`,
  notFoundHint: "没有成员的消费组会在位移过期后自动删除。",
  noOffsets: "暂无已提交位移",
  noOffsetsHint: "该消费组尚未提交任何位移。",
});

const POLL_INTERVAL_MS = 2_000;

function columnsOf(
  text: ReturnType<typeof useText>,
  members: ReadonlyMap<string, GroupMember>,
): Column<GroupPartition>[] {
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
      title: text.committed,
      width: "minmax(126px, 1fr)",
      isNumber: true,
      minGridWidth: 640,
      cell: ({ committed }) => committed === null ? "–" : count(committed),
    },
    {
      id: "end",
      title: text.end,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      minGridWidth: 720,
      cell: ({ end }) => end === null ? "–" : count(end),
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
      cell: ({ lagSeconds, trend }) => <TimeLag seconds={lagSeconds} trend={trend} />,
    },
    {
      id: "member",
      title: text.member,
      width: "minmax(130px, 1.6fr)",
      minGridWidth: 880,
      cell: ({ memberId }) => {
        const member = memberId === null ? undefined : members.get(memberId);
        if (member === undefined) return <span className="muted">{text.unassigned}</span>;
        return (
          <Tooltip text={member.memberId}>
            <span>
              {member.clientId} <span className="muted">{member.host}</span>
            </span>
          </Tooltip>
        );
      },
    },
  ];
}

/** At most this many partitions are listed per problem. */
const LISTED_MAX = 20;

interface GroupProblem {
  readonly notice: Notice;
  readonly partitions: string[];
}

/** Returns each distinct problem with the partitions that it affects. */
function problemsOf({ problems, partitions }: GroupDetails): GroupProblem[] {
  const byMessage = new Map(
    problems.map((notice): [string, GroupProblem] => [notice.message, { notice, partitions: [] }]),
  );
  for (const { topic, partition, problems } of partitions) {
    for (const notice of problems) {
      const problem = byMessage.get(notice.message) ?? { notice, partitions: [] };
      byMessage.set(notice.message, problem);
      problem.partitions.push(`${topic}-${partition}`);
    }
  }
  return [...byMessage.values()];
}

function GroupSummary({ group }: { readonly group: GroupDetails }) {
  const text = useText();
  const common = useGroupsText();
  const outage = useUnavailableText();
  const total = useTotal();
  return (
    <>
      <GroupState state={group.state} />
      <span>{text.members(group.memberDetails.length)}</span>
      <span className="number">
        {group.lag === null
          ? outage.lagUnknown
          : text.totalLag(total(group.lag, group.unavailablePartitions))}
      </span>
      {group.lagSeconds !== null && group.lagSeconds > 0 && (
        <span className="number">
          {text.totalTimeLag(total(group.lagSeconds, group.unavailablePartitions, duration))}
        </span>
      )}
      {group.trend !== null && (group.lag ?? 0) > 0 && <span>{common[group.trend]}</span>}
    </>
  );
}

function GroupProblems({ group }: { readonly group: GroupDetails }) {
  const text = useText();
  const outage = useUnavailableText();
  const problems = problemsOf(group);
  const unavailable = group.unavailablePartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => `${topic}-${partition}`)
  );
  if (problems.length + unavailable.length === 0) return null;
  return (
    <div className="problems">
      {unavailable.length > 0 && <InlineNotice>{outage.lag(unavailable)}</InlineNotice>}
      {problems.map(({ notice, partitions }) => (
        <ServerNotice key={notice.message} notice={notice}>
          {partitions.length > 0 && (
            <div className="muted">
              {text.affectedPartitions(partitions.slice(0, LISTED_MAX).join(", "))}
            </div>
          )}
        </ServerNotice>
      ))}
    </div>
  );
}

function GroupActions({ onOpen }: { readonly onOpen: (dialog: "offsets" | "delete") => void }) {
  const text = useText();
  const canWrite = useHasRole("write");
  const canDelete = useHasRole("admin");
  return (
    <>
      {canWrite && <Button onClick={() => onOpen("offsets")}>{text.resetOffsets}</Button>}
      {canDelete && (
        <Button
          icon="delete"
          aria-label={text.delete}
          title={text.delete}
          onClick={() => onOpen("delete")}
        />
      )}
    </>
  );
}

export function GroupPage({ id }: { readonly id: string }) {
  const text = useText();
  const [openDialog, setOpenDialog] = useState<"offsets" | "delete" | null>(null);
  const resource = path("groups", id);
  const { data: group, error, reload } = useResource<GroupDetails>(resource, {
    pollMs: POLL_INTERVAL_MS,
    channel: `group:${id}`,
  });
  const breadcrumb = <a href="#/groups">{text.groups}</a>;
  if (error?.status === 404) {
    return (
      <Page title="" name={id} breadcrumb={breadcrumb}>
        <EmptyState icon="groups" title={text.notFound(id)}>{text.notFoundHint}</EmptyState>
      </Page>
    );
  }
  const members = new Map(group?.memberDetails.map((member) => [member.memberId, member]));
  return (
    <Page
      title={id}
      breadcrumb={breadcrumb}
      summary={group ? <GroupSummary group={group} /> : <span></span>}
      actions={group && <GroupActions onOpen={setOpenDialog} />}
    >
      {error && <PageError error={error} onRetry={reload} />}
      {group && <GroupProblems group={group} />}
      {group && group.partitions.length === 0 && (
        <EmptyState icon="groups" title={text.noOffsets}>{text.noOffsetsHint}</EmptyState>
      )}
      {group && <LagChart group={group} isStale={error !== null} />}
      {group && group.partitions.length > 0 && (
        <Grid
          label={id}
          columns={columnsOf(text, members)}
          rows={group.partitions}
          keyOf={({ topic, partition }) => `${topic}-${partition}`}
        />
      )}
      {openDialog === "offsets" && group && (
        <ResetOffsets
          group={group}
          onClose={() => setOpenDialog(null)}
          onDone={() => {
            setOpenDialog(null);
            void refresh(resource);
          }}
        />
      )}
      {openDialog === "delete" && (
        <DeleteGroup
          id={id}
          onClose={() => setOpenDialog(null)}
          onDone={() => {
            void refresh("groups");
            navigate("#/groups");
          }}
        />
      )}
    </Page>
  );
}
