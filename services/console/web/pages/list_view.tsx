/** A list of the API with its filter, its count, and what is said where there is nothing. */
import type { ReactNode } from "react";
import { type LongList, useList } from "../data/list.ts";
import type { RequestOptions } from "../data/request.ts";
import { changeQuery, useRoute } from "../router.ts";
import { useTotal, useUnavailableText } from "../text/unavailable.ts";
import { Filter } from "../ui/field.tsx";
import { type Column, Grid, type GridProps } from "../ui/grid.tsx";
import { Notice, PageProblem } from "../ui/notice.tsx";

type ListGridProps<T> = Omit<GridProps<T>, "rows" | "total" | "onLook"> & {
  readonly list: LongList<T>;
  /** Shown in its place where there is nothing. */
  readonly empty: ReactNode;
};

/** The entries of a long list, below what has failed. */
export function ListGrid<T>({ list, empty, ...grid }: ListGridProps<T>) {
  const text = useUnavailableText();
  const isComplete = list.missingBrokers.length === 0;
  return (
    <>
      {list.error && <PageProblem error={list.error} onRetry={list.reload} />}
      {!isComplete && (
        <div className="problems">
          <Notice>{text.list(list.missingBrokers)}</Notice>
        </div>
      )}
      {list.total === 0
        ? isComplete && empty
        : <Grid {...grid} rows={list.items} total={list.total ?? 0} onLook={list.look} />}
    </>
  );
}

interface ListCountProps {
  readonly list: Pick<LongList<unknown>, "total" | "missingBrokers">;
  readonly format: (total: number) => string;
}

export function ListCount({ list: { total, missingBrokers }, format }: ListCountProps) {
  const formatTotal = useTotal();
  if (total === undefined || (total === 0 && missingBrokers.length > 0)) return null;
  return <span className="bar-facts">{formatTotal(total, missingBrokers, format)}</span>;
}

interface ListViewProps<T> {
  readonly path: string;
  readonly query?: RequestOptions["query"];
  readonly label: string;
  readonly filter: string;
  readonly count: (total: number) => string;
  readonly columns: readonly Column<T>[];
  readonly keyOf: (row: T) => string;
  readonly onOpen?: (row: T) => void;
  readonly empty: ReactNode;
  /** Beside the filter. */
  readonly actions?: (list: LongList<T>) => ReactNode;
  /** How often what is in view is asked for again, in milliseconds. */
  readonly everyMs?: number;
}

export function ListView<T>(props: ListViewProps<T>) {
  const { path, query, label, filter, count, columns, keyOf, onOpen, empty, actions } = props;
  const route = useRoute().query;
  const q = route.get("q") ?? "";
  const sort = route.get("sort");
  const order = route.get("order") === "asc" ? "asc" : "desc";
  const list = useList<T>(
    path,
    { ...query, q, ...(sort === null ? {} : { sort, order }) },
    props.everyMs ?? 5_000,
  );
  return (
    <>
      <div className="bar">
        <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={filter} />
        <ListCount list={list} format={count} />
        {actions?.(list)}
      </div>
      <ListGrid
        list={list}
        label={label}
        columns={columns}
        keyOf={keyOf}
        sort={sort === null ? undefined : { by: sort, order }}
        onSort={({ by, order }) => changeQuery({ sort: by, order })}
        onOpen={onOpen}
        empty={empty}
      />
    </>
  );
}
