/** A paginated API list with a filter, a count and an empty state. */
import type { ReactNode } from "react";
import { type PagedList, useList } from "../data/list.ts";
import type { RequestOptions } from "../data/request.ts";
import { changeQuery, useRoute } from "../router.ts";
import { useTotal, useUnavailableText } from "../text/unavailable.ts";
import { Filter } from "../ui/field.tsx";
import { type Column, Grid, type GridProps } from "../ui/grid.tsx";
import { Callout, PageError } from "../ui/notice.tsx";

type ListGridProps<T> = Omit<GridProps<T>, "rows" | "total" | "onVisibleRange"> & {
  readonly list: PagedList<T>;
  /** Replaces the grid if the list is empty. */
  readonly empty: ReactNode;
};

/** The rows of a paginated list, with any errors above them. */
export function ListGrid<T>({ list, empty, ...grid }: ListGridProps<T>) {
  const text = useUnavailableText();
  const isComplete = list.missingBrokers.length === 0;
  return (
    <>
      {list.error && <PageError error={list.error} onRetry={list.reload} />}
      {!isComplete && (
        <div className="problems">
          <Callout>{text.list(list.missingBrokers)}</Callout>
        </div>
      )}
      {list.total === 0 ? isComplete && empty : (
        <Grid
          {...grid}
          rows={list.items}
          total={list.total ?? 0}
          onVisibleRange={list.onVisibleRange}
        />
      )}
    </>
  );
}

interface ListCountProps {
  readonly list: Pick<PagedList<unknown>, "total" | "missingBrokers">;
  readonly format: (total: number) => string;
}

export function ListCount({ list: { total, missingBrokers }, format }: ListCountProps) {
  const formatTotal = useTotal();
  if (total === undefined || (total === 0 && missingBrokers.length > 0)) return null;
  return <span className="bar-count">{formatTotal(total, missingBrokers, format)}</span>;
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
  /** Rendered next to the filter. */
  readonly actions?: (list: PagedList<T>) => ReactNode;
  /** The polling interval for the visible rows. */
  readonly pollMs?: number;
  /** Removes the values that are unknown while the list cannot be refreshed. */
  readonly toStale?: (row: T) => T;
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
    props.pollMs ?? 5_000,
  );
  const items = list.error && props.toStale ? list.items.map(props.toStale) : list.items;
  return (
    <>
      <div className="bar">
        <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={filter} />
        <ListCount list={list} format={count} />
        {actions?.(list)}
      </div>
      <ListGrid
        list={{ ...list, items }}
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
