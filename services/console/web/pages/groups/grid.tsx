/** Groups, of all topics or of one. */
import { type ReactNode, useState } from "react";
import type { Group } from "../../../api/groups.ts";
import type { RequestOptions } from "../../data/request.ts";
import { type LongList, useList } from "../../data/list.ts";
import { count, duration } from "../../format.ts";
import { go, linkTo } from "../../router.ts";
import { useGroupsText } from "../../text/groups.ts";
import { type FormatTotal, useTotal } from "../../text/unavailable.ts";
import type { Column, Sort } from "../../ui/grid.tsx";
import { ListGrid } from "../list_view.tsx";
import { Behind, GroupState } from "./state.tsx";

const EVERY_MS = 5_000;

function columnsOf(text: ReturnType<typeof useGroupsText>, total: FormatTotal): Column<Group>[] {
  return [
    {
      id: "groupId",
      title: text.name,
      width: "minmax(150px, 3fr)",
      sort: "groupId",
      cell: ({ groupId }) => (
        <a href={linkTo(["groups", groupId])} tabIndex={-1} title={groupId}>{groupId}</a>
      ),
    },
    {
      id: "state",
      title: text.state,
      width: "minmax(110px, 1fr)",
      sort: "state",
      from: 520,
      cell: ({ state }) => <GroupState state={state} />,
    },
    {
      id: "members",
      title: text.members,
      width: "84px",
      isNumber: true,
      sort: "members",
      from: 720,
      cell: ({ members }) => members === null ? "–" : count(members),
    },
    {
      id: "topics",
      title: text.topics,
      width: "76px",
      isNumber: true,
      sort: "topics",
      from: 820,
      cell: ({ topics }) => topics === null ? "–" : count(topics),
    },
    {
      id: "lag",
      title: text.lag,
      width: "minmax(112px, 1fr)",
      isNumber: true,
      sort: "lag",
      cell: ({ lag, unavailablePartitions }) => total(lag, unavailablePartitions),
    },
    {
      id: "lagSeconds",
      title: text.lagSeconds,
      width: "minmax(110px, 1.2fr)",
      isNumber: true,
      sort: "lagSeconds",
      from: 360,
      cell: ({ lagSeconds, trend, unavailablePartitions }) =>
        unavailablePartitions.length > 0
          ? total(lagSeconds, unavailablePartitions, duration)
          : <Behind seconds={lagSeconds} trend={trend} />,
    },
  ];
}

interface GroupGridProps {
  readonly query: RequestOptions["query"];
  /** Where the address keeps it; otherwise this list does. */
  readonly sort?: Sort;
  readonly onSort?: (sort: Sort) => void;
  readonly empty: ReactNode;
  readonly bar?: (list: LongList<Group>) => ReactNode;
}

export function GroupGrid({ query, sort, onSort, empty, bar }: GroupGridProps) {
  const text = useGroupsText();
  const total = useTotal();
  const [own, setOwn] = useState<Sort>({ by: "lagSeconds", order: "desc" });
  const { by, order } = sort ?? own;
  const list = useList<Group>("groups", { ...query, sort: by, order }, EVERY_MS);
  return (
    <>
      {bar?.(list)}
      <ListGrid
        list={list}
        label={text.groups}
        columns={columnsOf(text, total)}
        keyOf={({ groupId }) => groupId}
        sort={{ by, order }}
        onSort={onSort ?? setOwn}
        onOpen={({ groupId }) => go(linkTo(["groups", groupId]))}
        empty={empty}
      />
    </>
  );
}
