/** One group: how far behind it is, why, and where it is to go on. */
import { useState } from "react";
import type { Notice } from "../../../api/common.ts";
import type { GroupDetails, GroupMember, GroupPartition } from "../../../api/groups.ts";
import { useCan } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { count, duration } from "../../format.ts";
import { go, linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { useGroupsText } from "../../text/groups.ts";
import { useTotal, useUnavailableText } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { type Column, Grid } from "../../ui/grid.tsx";
import { Empty, NodeNotice, Notice as InlineNotice, PageProblem } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { Tip } from "../../ui/tip.tsx";
import { DeleteGroup } from "./delete.tsx";
import { LagChart } from "./lag_chart.tsx";
import { SetGroupOffsets } from "./set_offsets.tsx";
import { Behind, GroupState } from "./state.tsx";

const useText = texts({
  groups: "Groups",
  members: (n: number) => counted(n, "member"),
  behind: (records: string) => `${counted(records, "record")} behind`,
  time: (time: string) => `the oldest has waited ${time}`,
  set: "Set offsets…",
  delete: "Delete",
  topic: "Topic",
  partition: "Part.",
  committed: "Committed",
  end: "End",
  lag: "Behind",
  seconds: "Time behind",
  member: "Member",
  nobody: "nobody",
  where: (partitions: string) => `Partitions: ${partitions}`,
  missing: (id: string) => `There is no group ${id}`,
  missingWhy: "Groups go by themselves some time after their last member has left.",
  noOffsets: "No offsets yet",
  noOffsetsWhy: "The group has committed nothing so far.",
}, {
  groups: "消费组",
  members: (n: number) => `${n} 个成员`,
  behind: (records: string) => `积压 ${records} 条记录`,
  time: (time: string) => `最早的已等待 ${time}`,
  set: "设置位移…",
  delete: "删除",
  topic: "主题",
  partition: "分区",
  committed: "已提交",
  end: "末尾",
  lag: "积压",
  seconds: "积压时间",
  member: "成员",
  nobody: "无",
  where: (partitions: string) => `分区：${partitions}`,
  missing: (id: string) => `没有消费组 ${id}`,
  missingWhy: "最后一个成员离开一段时间后，消费组会自动消失。",
  noOffsets: "还没有位移",
  noOffsetsWhy: "该消费组尚未提交任何位移。",
});

const EVERY_MS = 2_000;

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
      width: "58px",
      isNumber: true,
      cell: ({ partition }) => partition,
    },
    {
      id: "committed",
      title: text.committed,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      from: 640,
      cell: ({ committed }) => committed === null ? "–" : count(committed),
    },
    {
      id: "end",
      title: text.end,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      from: 720,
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
      title: text.seconds,
      width: "minmax(110px, 1.2fr)",
      isNumber: true,
      from: 380,
      cell: ({ lagSeconds, trend }) => <Behind seconds={lagSeconds} trend={trend} />,
    },
    {
      id: "member",
      title: text.member,
      width: "minmax(130px, 1.6fr)",
      from: 860,
      cell: ({ memberId }) => {
        const member = memberId === null ? undefined : members.get(memberId);
        if (member === undefined) return <span className="muted">{text.nobody}</span>;
        return (
          <Tip text={member.memberId}>
            <span>
              {member.clientId} <span className="muted">{member.host}</span>
            </span>
          </Tip>
        );
      },
    },
  ];
}

/** Named of those that have the same problem. */
const NAMED_MAX = 20;

interface Told {
  readonly notice: Notice;
  readonly partitions: string[];
}

/** What is wrong, each once, with the partitions that it is about. */
function problemsOf({ problems, partitions }: GroupDetails): Told[] {
  const told = new Map(
    problems.map((notice): [string, Told] => [notice.message, { notice, partitions: [] }]),
  );
  for (const { topic, partition, problems } of partitions) {
    for (const notice of problems) {
      const known = told.get(notice.message) ?? { notice, partitions: [] };
      told.set(notice.message, known);
      known.partitions.push(`${topic}-${partition}`);
    }
  }
  return [...told.values()];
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
          : text.behind(total(group.lag, group.unavailablePartitions))}
      </span>
      {group.lagSeconds !== null && group.lagSeconds > 0 && (
        <span className="number">
          {text.time(total(group.lagSeconds, group.unavailablePartitions, duration))}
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
        <NodeNotice key={notice.message} notice={notice}>
          {partitions.length > 0 && (
            <div className="muted">{text.where(partitions.slice(0, NAMED_MAX).join(", "))}</div>
          )}
        </NodeNotice>
      ))}
    </div>
  );
}

function GroupActions({ onOpen }: { readonly onOpen: (dialog: "offsets" | "delete") => void }) {
  const text = useText();
  const canWrite = useCan("write");
  const canDelete = useCan("admin");
  return (
    <>
      {canWrite && <Button onClick={() => onOpen("offsets")}>{text.set}</Button>}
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
  const [opened, setOpened] = useState<"offsets" | "delete" | null>(null);
  const resource = path("groups", id);
  const { data: group, error, reload } = useResource<GroupDetails>(resource, {
    everyMs: EVERY_MS,
    channel: `group:${id}`,
  });
  const crumb = <a href="#/groups">{text.groups}</a>;
  if (error?.status === 404) {
    return (
      <Page title="" name={id} crumb={crumb}>
        <Empty icon="groups" title={text.missing(id)}>{text.missingWhy}</Empty>
      </Page>
    );
  }
  const members = new Map(group?.memberDetails.map((member) => [member.memberId, member]));
  return (
    <Page
      title={id}
      crumb={crumb}
      facts={group ? <GroupSummary group={group} /> : <span></span>}
      actions={group && <GroupActions onOpen={setOpened} />}
    >
      {error && <PageProblem error={error} onRetry={reload} />}
      {group && <GroupProblems group={group} />}
      {group && group.partitions.length === 0 && (
        <Empty icon="groups" title={text.noOffsets}>{text.noOffsetsWhy}</Empty>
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
      {opened === "offsets" && group && (
        <SetGroupOffsets
          group={group}
          onClose={() => setOpened(null)}
          onDone={() => {
            setOpened(null);
            void refresh(resource);
          }}
        />
      )}
      {opened === "delete" && (
        <DeleteGroup
          id={id}
          onClose={() => setOpened(null)}
          onDone={() => {
            void refresh("groups");
            go("#/groups");
          }}
        />
      )}
    </Page>
  );
}
