/** The messages of a topic: a list, and the one that is open beside it. */
import { useCallback, useEffect, useMemo, useState } from "react";
import type { Record } from "../../../api/records.ts";
import type { SearchRequest } from "../../../api/searches.ts";
import type { TopicDetails } from "../../../api/topics.ts";
import { useCan } from "../../data/me.ts";
import { type RecordsFilter, type RecordsRead, useRecords } from "../../data/records.ts";
import { path } from "../../data/request.ts";
import { refresh } from "../../data/resource.ts";
import { useSearch } from "../../data/search.ts";
import { followedPartitions, followingOffsets, type Tail, useTail } from "../../data/tail.ts";
import { count } from "../../format.ts";
import { changeQuery, useRoute } from "../../router.ts";
import { useSettings } from "../../settings.ts";
import { useMessagesText } from "../../text/messages.ts";
import { useUnavailableText } from "../../text/unavailable.ts";
import { formatTime, zoneLabel } from "../../time.ts";
import { Button } from "../../ui/button.tsx";
import { type Column, Grid } from "../../ui/grid.tsx";
import { Empty, Notice, Problem } from "../../ui/notice.tsx";
import { ContentLine } from "./content.tsx";
import { filterOf, recordKey, writtenIn } from "./filter.ts";
import { FilterBar } from "./filter_bar.tsx";
import { filterIn } from "./find.ts";
import { FindField, Progress } from "./find_bar.tsx";
import { RecordPane } from "./record_pane.tsx";
import { type Draft, EMPTY_DRAFT, WriteRecord } from "./write.tsx";

type Text = ReturnType<typeof useMessagesText>;

function columnsOf(text: Text, zone: string): Column<Record>[] {
  return [
    {
      id: "time",
      title: text.timeColumn(zoneLabel(zone).split(", ").at(-1)!),
      width: "206px",
      from: 560,
      cell: ({ timestamp }) => timestamp === null ? "–" : formatTime(Number(timestamp), zone),
    },
    {
      id: "partition",
      title: text.partition,
      width: "58px",
      isNumber: true,
      from: 420,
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

interface MessagesProps {
  readonly topic: string;
  readonly details?: TopicDetails;
}

/** Where a search looks, and in which order. */
function searchOf(find: string, filter: RecordsFilter | null): SearchRequest | null {
  const wanted = filterIn(find);
  if (wanted === null || filter === null) return null;
  const { partitions, from, time } = filter;
  return {
    ...wanted,
    order: from,
    ...(partitions.length === 0 ? {} : { partitions: [...partitions] }),
    ...(time === undefined ? {} : { from: Number(time) }),
  };
}

/** Follows new records from where `records` ends, so it waits until the first page has loaded. */
function useLiveRecords(
  { topic, details }: MessagesProps,
  isEnabled: boolean,
  filter: RecordsFilter | null,
  records: RecordsRead,
): Tail {
  const canFollow = isEnabled && records.isKnown && details !== undefined;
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
function useRecordList({ topic, details }: MessagesProps) {
  const { zone } = useSettings();
  const { query } = useRoute();
  const written = writtenIn(query);
  const find = query.get("find") ?? "";
  const isLive = query.get("live") === "true";
  const filter = filterOf(written, zone);
  const search = searchOf(find, filter);
  const records = useRecords(topic, search === null ? filter : null);
  const found = useSearch(topic, search);
  const tail = useLiveRecords({ topic, details }, isLive && search === null, filter, records);

  const items = useMemo(
    () => search !== null ? found.items : [...tail.items, ...records.items],
    [search === null, found.items, tail.items, records.items],
  );

  const { look } = records;
  const onLook = useCallback(
    (_: number, last: number, toTheEnd: boolean) => look(last >= items.length - 1, toTheEnd),
    [items.length, look],
  );
  const isKnown = search === null ? records.isKnown : found.search !== null;
  const isFiltered = written.start !== "newest" || written.partitions !== "" || find !== "";
  const isEmpty = isKnown && items.length === 0 && found.search?.state !== "running";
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

  const view = { written, find, isLive, isFiltered, isSearch: search !== null };
  const status = { isKnown, isEmpty, isUnreadable, unavailable };
  return { ...view, ...status, records, found, tail, items, onLook };
}

interface ListProps {
  readonly list: ReturnType<typeof useRecordList>;
  /** Opens the produce dialog. Undefined if the user may not produce. */
  readonly onWrite?: (draft: Draft) => void;
}

function ProduceButton({ onWrite }: Required<Pick<ListProps, "onWrite">>) {
  const text = useMessagesText();
  const onClick = () => onWrite(EMPTY_DRAFT);
  return <Button kind="main" icon="write" onClick={onClick}>{text.write}</Button>;
}

function NoRecords(
  { list: { isUnreadable, unavailable, isFiltered, isLive }, onWrite }: ListProps,
) {
  const text = useMessagesText();
  const outage = useUnavailableText();
  if (isUnreadable) {
    return (
      <Empty icon="warning" title={outage.noMessages}>
        {unavailable.length > 0 && outage.noMessagesWhy}
      </Empty>
    );
  }
  return (
    <Empty
      icon={isLive ? "live" : "inbox"}
      title={isFiltered ? text.emptyFilter : isLive ? text.waiting : text.empty}
      actions={isFiltered
        ? (
          <Button
            onClick={() => changeQuery({ from: null, at: null, partition: null, find: null })}
          >
            {text.showAll}
          </Button>
        )
        : onWrite && <ProduceButton onWrite={onWrite} />}
    >
      {isFiltered ? text.emptyFilterWhy : text.emptyWhy}
    </Empty>
  );
}

function RecordGrid({ topic, list, onWrite }: ListProps & { readonly topic: string }) {
  const { items, tail, onLook } = list;
  const text = useMessagesText();
  const { zone } = useSettings();
  const opened = useRoute().query.get("record");
  return (
    <div className="split" data-open={opened !== null || undefined}>
      <Grid
        label={text.messages}
        columns={columnsOf(text, zone)}
        rows={items}
        keyOf={recordKey}
        grown={tail.count}
        opened={opened ?? undefined}
        opensOnMove
        onOpen={(record) => changeQuery({ record: recordKey(record) })}
        onLook={onLook}
      />
      {opened !== null && (
        <RecordPane
          topic={topic}
          id={opened}
          known={items.find((record) => recordKey(record) === opened)}
          onClose={() => changeQuery({ record: null })}
          onWrite={onWrite}
        />
      )}
    </div>
  );
}

export function Messages({ topic, details }: MessagesProps) {
  const text = useMessagesText();
  const canWrite = useCan("write");
  const [draft, setDraft] = useState<Draft | null>(null);
  const list = useRecordList({ topic, details });
  const { written, find, isLive, isSearch, isKnown, isUnreadable, records, items } = list;
  const onWrite = canWrite ? setDraft : undefined;
  return (
    <>
      <FilterBar written={written}>
        <FindField value={find} />
        <span className="bar-facts">
          {isKnown && !isUnreadable && !isSearch && text.count(items.length)}
        </span>
        <Button
          icon="live"
          aria-pressed={isLive}
          onClick={() =>
            changeQuery({ live: !isLive, from: null, at: null, find: null, record: null })}
        >
          {text.live}
        </Button>
        {onWrite && <ProduceButton onWrite={onWrite} />}
      </FilterBar>
      {isSearch && <Progress found={list.found} />}
      <Told records={records} tail={list.tail} unavailable={list.unavailable} />
      {list.isEmpty
        ? <NoRecords list={list} onWrite={onWrite} />
        : <RecordGrid topic={topic} list={list} onWrite={onWrite} />}
      {draft && (
        <WriteRecord
          topic={topic}
          partitions={details?.partitions}
          draft={draft}
          onClose={() => setDraft(null)}
          onDone={() => {
            setDraft(null);
            // A live list gets it by itself.
            if (!isLive) records.reload();
            void refresh(path("topics", topic));
          }}
        />
      )}
    </>
  );
}

interface ToldProps {
  readonly records: RecordsRead;
  readonly tail: Tail;
  readonly unavailable: readonly number[];
}

/** What is wrong, or missing, above the list. */
function Told({ records, tail, unavailable }: ToldProps) {
  const outage = useUnavailableText();
  const text = useMessagesText();
  const notices = [
    ...records.unreadable.map(({ partition, offset, lastOffset, reason }) =>
      text.unreadable(partition, offset, lastOffset, reason)
    ),
    ...(records.isFull ? [text.full] : []),
    ...(tail.leftOut > 0 ? [text.leftOut(tail.leftOut)] : []),
    ...(tail.error === null ? [] : [tail.error]),
  ];
  if (notices.length === 0 && unavailable.length === 0 && records.error === null) return null;
  return (
    <div className="problems">
      {records.error && <Problem error={records.error} onRetry={records.reload} />}
      {unavailable.length > 0 && (
        <Notice action={<Button small onClick={records.reload}>{outage.reload}</Button>}>
          {outage.partitions(unavailable)}
        </Notice>
      )}
      {notices.map((notice) => <Notice key={notice}>{notice}</Notice>)}
    </div>
  );
}
