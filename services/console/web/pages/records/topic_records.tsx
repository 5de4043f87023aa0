/** A topic's Records tab: the list, and a pane for the selected record. */
import { useCallback, useEffect, useMemo, useState } from "react";
import type { Record } from "../../../api/records.ts";
import type { SearchRequest } from "../../../api/searches.ts";
import type { TopicDetails } from "../../../api/topics.ts";
import { useHasRole } from "../../data/me.ts";
import { type RecordPages, type RecordsFilter, useRecords } from "../../data/records.ts";
import { path } from "../../data/request.ts";
import { refresh } from "../../data/resource.ts";
import { useSearch } from "../../data/search.ts";
import { followedPartitions, followingOffsets, type Tail, useTail } from "../../data/tail.ts";
import { count } from "../../format.ts";
import { changeQuery, useRoute } from "../../router.ts";
import { useSettings } from "../../settings.ts";
import { useRecordsText } from "../../text/records.ts";
import { useUnavailableText } from "../../text/unavailable.ts";
import { formatTime, zoneLabel } from "../../time.ts";
import { Button } from "../../ui/button.tsx";
import { type Column, Grid } from "../../ui/grid.tsx";
import { EmptyState, ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ContentLine } from "./content.tsx";
import { filterInputOf, filterOf, recordKey } from "./filter.ts";
import { FilterBar } from "./filter_bar.tsx";
import { parseSearchQuery } from "./search_query.ts";
import { Progress, SearchField } from "./search_bar.tsx";
import { RecordPane } from "./record_pane.tsx";
import { type Draft, EMPTY_DRAFT, ProduceDialog } from "./produce_dialog.tsx";

type Text = ReturnType<typeof useRecordsText>;

function columnsOf(text: Text, zone: string): Column<Record>[] {
  return [
    {
      id: "time",
      title: text.timeColumn(zoneLabel(zone).split(", ").at(-1)!),
      width: "206px",
      minGridWidth: 560,
      cell: ({ timestamp }) => timestamp === null ? "–" : formatTime(Number(timestamp), zone),
    },
    {
      id: "partition",
      title: text.partition,
      width: "80px",
      isNumber: true,
      minGridWidth: 420,
      cell: ({ partition }) => partition,
    },
    {
      id: "offset",
      title: text.offsetColumn,
      width: "minmax(78px, 0.5fr)",
      isNumber: true,
      cell: ({ offset }) => count(offset),
    },
    {
      id: "key",
      title: text.key,
      width: "minmax(70px, 1fr)",
      cell: ({ key }) =>
        key === null ? <span className="muted">–</span> : <ContentLine content={key} />,
    },
    {
      id: "value",
      title: text.value,
      width: "minmax(140px, 4fr)",
      cell: ({ value, control, transaction }) => (
        <>
          {transaction === "aborted" && (
            <>
              <span className="tag" data-kind="bad">{text.aborted}</span>
              {" "}
            </>
          )}
          {transaction === "pending" && (
            <>
              <span className="tag" data-kind="warn">{text.pending}</span>
              {" "}
            </>
          )}
          {control !== null
            ? <span className="tag">{control}</span>
            : value === null
            ? <span className="tag">{text.tombstone}</span>
            : <ContentLine content={value} />}
        </>
      ),
    },
  ];
}

interface TopicRecordsProps {
  readonly topic: string;
  readonly details?: TopicDetails;
}

/** Builds the search request, or returns null if there is no valid query. */
function searchOf(find: string, filter: RecordsFilter | null): SearchRequest | null {
  const criteria = parseSearchQuery(find);
  if (criteria === null || filter === null) return null;
  const { partitions, from, time } = filter;
  return {
    ...criteria,
    order: from,
    ...(partitions.length === 0 ? {} : { partitions: [...partitions] }),
    ...(time === undefined ? {} : { from: Number(time) }),
  };
}

/** Follows new records from where `records` ends, so it waits until the first page has loaded. */
function useLiveRecords(
  { topic, details }: TopicRecordsProps,
  isEnabled: boolean,
  filter: RecordsFilter | null,
  records: RecordPages,
): Tail {
  const canFollow = isEnabled && records.isLoaded && details !== undefined;
  const followed = canFollow
    ? followedPartitions(
      filter?.partitions ?? [],
      details.partitions,
      records.unavailablePartitions,
    )
    : null;
  return useTail(
    canFollow && followed !== null
      ? {
        topic,
        partitions: followed,
        offsets: () => followingOffsets(records.items, details.partitionDetails),
      }
      : null,
  );
}

/** The rows for the filter in the URL: search results, or pages of records after the live ones. */
function useRecordList({ topic, details }: TopicRecordsProps) {
  const { zone } = useSettings();
  const { query } = useRoute();
  const input = filterInputOf(query);
  const find = query.get("find") ?? "";
  const isLive = query.get("live") === "true";
  const filter = filterOf(input, zone);
  const search = searchOf(find, filter);
  const records = useRecords(topic, search === null ? filter : null);
  const found = useSearch(topic, search);
  const tail = useLiveRecords({ topic, details }, isLive && search === null, filter, records);

  const items = useMemo(
    () => search !== null ? found.items : [...tail.items, ...records.items],
    [search === null, found.items, tail.items, records.items],
  );

  const { loadMore } = records;
  const onVisibleRange = useCallback(
    (_: number, last: number, toTheEnd: boolean) => loadMore(last >= items.length - 1, toTheEnd),
    [items.length, loadMore],
  );
  const isLoaded = search === null ? records.isLoaded : found.search !== null;
  const isFiltered = input.start !== "newest" || input.partitions !== "" || find !== "";
  const isEmpty = isLoaded && items.length === 0 && found.search?.state !== "running";
  const unavailable = search !== null ? [] : [
    ...new Set([...records.unavailablePartitions, ...tail.unavailablePartitions ?? []]),
  ].sort((a, b) => a - b);
  const isUnreadable = isEmpty &&
    (unavailable.length > 0 || (search !== null && found.search?.state === "failed"));
  // A list with rows is not reloaded automatically, because the user may be reading it.
  const hasRecovered = isUnreadable && details !== undefined &&
    records.unavailablePartitions.some((each) => !details.unavailablePartitions.includes(each));
  useEffect(() => {
    if (hasRecovered) records.reload();
  }, [hasRecovered]);

  const view = { input, find, isLive, isFiltered, isSearch: search !== null };
  const status = { isLoaded, isEmpty, isUnreadable, unavailable };
  return { ...view, ...status, records, found, tail, items, onVisibleRange };
}

interface ListProps {
  readonly list: ReturnType<typeof useRecordList>;
  /** Opens the produce dialog. Undefined if the user may not produce. */
  readonly onProduce?: (draft: Draft) => void;
}

function ProduceButton({ onProduce }: Required<Pick<ListProps, "onProduce">>) {
  const text = useRecordsText();
  const onClick = () => onProduce(EMPTY_DRAFT);
  return <Button kind="primary" icon="write" onClick={onClick}>{text.produce}</Button>;
}

function NoRecords(
  { list: { isUnreadable, unavailable, isFiltered, isLive }, onProduce }: ListProps,
) {
  const text = useRecordsText();
  const outage = useUnavailableText();
  if (isUnreadable) {
    return (
      <EmptyState icon="warning" title={outage.unreadable}>
        {unavailable.length > 0 && outage.unreadableHint}
      </EmptyState>
    );
  }
  return (
    <EmptyState
      icon={isLive ? "live" : "inbox"}
      title={isFiltered ? text.noMatch : isLive ? text.waiting : text.empty}
      actions={isFiltered
        ? (
          <Button
            onClick={() => changeQuery({ from: null, at: null, partition: null, find: null })}
          >
            {text.clearFilters}
          </Button>
        )
        : onProduce && <ProduceButton onProduce={onProduce} />}
    >
      {isFiltered ? text.noMatchHint : text.emptyHint}
    </EmptyState>
  );
}

function RecordGrid({ topic, list, onProduce }: ListProps & { readonly topic: string }) {
  const { items, tail, onVisibleRange } = list;
  const text = useRecordsText();
  const { zone } = useSettings();
  const openKey = useRoute().query.get("record");
  return (
    <div className="split" data-open={openKey !== null || undefined}>
      <Grid
        label={text.records}
        columns={columnsOf(text, zone)}
        rows={items}
        keyOf={recordKey}
        isSingleLine
        prependedCount={tail.count}
        openKey={openKey ?? undefined}
        opensOnMove
        onOpen={(record) => changeQuery({ record: recordKey(record) })}
        onVisibleRange={onVisibleRange}
      />
      {openKey !== null && (
        <RecordPane
          topic={topic}
          id={openKey}
          loaded={items.find((record) => recordKey(record) === openKey)}
          onClose={() => changeQuery({ record: null })}
          onProduce={onProduce}
        />
      )}
    </div>
  );
}

export function TopicRecords({ topic, details }: TopicRecordsProps) {
  const text = useRecordsText();
  const canWrite = useHasRole("write");
  const [draft, setDraft] = useState<Draft | null>(null);
  const list = useRecordList({ topic, details });
  const { input, find, isLive, isSearch, isLoaded, isUnreadable, records, items } = list;
  const onProduce = canWrite ? setDraft : undefined;
  return (
    <>
      <FilterBar input={input}>
        <SearchField value={find} />
        <span className="bar-count">
          {isLoaded && !isUnreadable && !isSearch && text.count(items.length)}
        </span>
        <Button
          icon="live"
          aria-pressed={isLive}
          onClick={() =>
            changeQuery({ live: !isLive, from: null, at: null, find: null, record: null })}
        >
          {text.live}
        </Button>
        {onProduce && <ProduceButton onProduce={onProduce} />}
      </FilterBar>
      {isSearch && <Progress found={list.found} />}
      <RecordNotices records={records} tail={list.tail} unavailable={list.unavailable} />
      {list.isEmpty
        ? <NoRecords list={list} onProduce={onProduce} />
        : <RecordGrid topic={topic} list={list} onProduce={onProduce} />}
      {draft && (
        <ProduceDialog
          topic={topic}
          partitions={details?.partitions}
          draft={draft}
          onClose={() => setDraft(null)}
          onDone={() => {
            setDraft(null);
            // A live list receives the new record automatically.
            if (!isLive) records.reload();
            void refresh(path("topics", topic));
          }}
        />
      )}
    </>
  );
}

interface RecordNoticesProps {
  readonly records: RecordPages;
  readonly tail: Tail;
  readonly unavailable: readonly number[];
}

/** Errors and warnings about missing records, shown above the list. */
function RecordNotices({ records, tail, unavailable }: RecordNoticesProps) {
  const outage = useUnavailableText();
  const text = useRecordsText();
  const notices = [
    ...records.unreadable.map(({ partition, offset, lastOffset, reason }) =>
      text.unreadable(partition, offset, lastOffset, reason)
    ),
    ...(records.isFull ? [text.limitReached] : []),
    ...(tail.skippedCount > 0 ? [text.skipped(tail.skippedCount)] : []),
    ...(tail.error === null ? [] : [tail.error]),
  ];
  if (notices.length === 0 && unavailable.length === 0 && records.error === null) return null;
  return (
    <div className="problems">
      {records.error && <ErrorNotice error={records.error} onRetry={records.reload} />}
      {unavailable.length > 0 && (
        <Notice action={<Button small onClick={records.reload}>{outage.reload}</Button>}>
          {outage.partitions(unavailable)}
        </Notice>
      )}
      {notices.map((notice) => <Notice key={notice}>{notice}</Notice>)}
    </div>
  );
}
