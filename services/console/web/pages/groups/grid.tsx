/** Lists all consumer groups, or those of one topic. */
import { type ReactNode, useState } from "react";
import type { Group } from "../../../api/groups.ts";
import type { RequestOptions } from "../../data/request.ts";
import { type PagedList, useList } from "../../data/list.ts";
import { isReplayGroupId } from "../../data/replay_group.ts";
import { count, duration } from "../../format.ts";
import { linkTo, navigate } from "../../router.ts";
import { useGroupsText } from "../../text/groups.ts";
import { type FormatTotal, useTotal } from "../../text/unavailable.ts";
import type { Column, Sort } from "../../ui/grid.tsx";
import { ListGrid } from "../list_view.tsx";
import { knownLag, omittedPartitions } from "./known_lag.ts";
import { GroupState, TimeLag } from "./state.tsx";

const POLL_INTERVAL_MS = 5_000;

function GroupTimeLag({ group }: { readonly group: Group }) {
  const total = useTotal();
  const { trend, isStalled } = group;
  const { lagSeconds } = knownLag(group);
  const format = (seconds: number) => total(seconds, omittedPartitions(group), duration);
  return <TimeLag seconds={lagSeconds} trend={trend} isStalled={isStalled} format={format} />;
}

function columnsOf(text: ReturnType<typeof useGroupsText>, total: FormatTotal): Column<Group>[] {
  return [
    {
      id: "groupId",
      title: text.name,
      width: "minmax(110px, 3fr)",
      sort: "groupId",
      cell: ({ groupId }) => (
        <a href={linkTo(["groups", groupId])} tabIndex={-1} title={groupId}>{groupId}</a>
      ),
    },
    {
      id: "type",
      title: text.type,
      width: "96px",
      minGridWidth: 900,
      cell: ({ groupId, type }) =>
        type !== "Share" ? type : isReplayGroupId(groupId) ? text.replay : text.Share,
    },
    {
      id: "state",
      title: text.state,
      width: "minmax(110px, 1fr)",
      sort: "state",
      minGridWidth: 520,
      cell: ({ state }) => <GroupState state={state} />,
    },
    {
      id: "members",
      title: text.members,
      width: "84px",
      isNumber: true,
      sort: "members",
      minGridWidth: 720,
      cell: ({ members }) => members === null ? "–" : count(members),
    },
    {
      id: "topics",
      title: text.topics,
      width: "76px",
      isNumber: true,
      sort: "topics",
      minGridWidth: 820,
      cell: ({ topics }) => topics === null ? "–" : count(topics),
    },
    {
      id: "lag",
      title: text.lag,
      width: "minmax(100px, 1fr)",
      isNumber: true,
      sort: "lag",
      cell: (group) => total(knownLag(group).lag, omittedPartitions(group)),
    },
    {
      id: "lagSeconds",
      title: text.lagSeconds,
      width: "minmax(176px, 1.4fr)",
      isNumber: true,
      sort: "lagSeconds",
      minGridWidth: 386,
      cell: (group) => <GroupTimeLag group={group} />,
    },
  ];
}

interface GroupGridProps {
  readonly query: RequestOptions["query"];
  /** Set if the URL holds the sort order. Otherwise, it is local state. */
  readonly sort?: Sort;
  readonly onSort?: (sort: Sort) => void;
  readonly empty: ReactNode;
  readonly bar?: (list: PagedList<Group>) => ReactNode;
}

export function GroupGrid({ query, sort, onSort, empty, bar }: GroupGridProps) {
  const text = useGroupsText();
  const total = useTotal();
  const [localSort, setLocalSort] = useState<Sort>({ by: "lagSeconds", order: "desc" });
  const { by, order } = sort ?? localSort;
  const list = useList<Group>("groups", { ...query, sort: by, order }, POLL_INTERVAL_MS);
  return (
    <>
      {bar?.(list)}
      <ListGrid
        list={list}
        label={text.groups}
        columns={columnsOf(text, total)}
        keyOf={({ groupId }) => groupId}
        sort={{ by, order }}
        onSort={onSort ?? setLocalSort}
        onOpen={({ groupId }) => navigate(linkTo(["groups", groupId]))}
        empty={empty}
      />
    </>
  );
}
