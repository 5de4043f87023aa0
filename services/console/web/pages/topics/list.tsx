import { useState } from "react";
import type { Topic } from "../../../api/topics.ts";
import type { SortOrder } from "../../../api/common.ts";
import { useList } from "../../data/list.ts";
import { useCan } from "../../data/me.ts";
import { refresh } from "../../data/resource.ts";
import { bytes, count, duration, rate } from "../../format.ts";
import { changeQuery, go, linkTo, useRoute } from "../../router.ts";
import { useTopicsText } from "../../text/topics.ts";
import { type FormatTotal, useTotal, useUnavailableText } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { Check, Filter } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { Empty } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { ListGrid } from "../list_view.tsx";
import { ChangeTopics } from "./change.tsx";
import { CreateTopic } from "./create.tsx";
import { DeleteTopics } from "./delete.tsx";
import { EmptyTopics } from "./empty.tsx";

/** How often the entries in view are asked for again, in milliseconds. */
const EVERY_MS = 5_000;
/** The same while the node finds out who reads them. */
const UNKNOWN_EVERY_MS = 500;

type Text = ReturnType<typeof useTopicsText>;

function NameCell({ topic }: { readonly topic: Topic }) {
  const text = useTopicsText();
  const { unavailable } = useUnavailableText();
  const { name, isInternal, withoutLeader, underReplicated, unavailablePartitions } = topic;
  return (
    <>
      <a href={linkTo(["topics", name])} tabIndex={-1} title={name}>{name}</a>{" "}
      {isInternal && <span className="tag">{text.internal}</span>}
      {withoutLeader > 0 && <span className="tag" data-kind="bad">{text.noLeader}</span>}
      {withoutLeader === 0 && unavailablePartitions.length > 0 && (
        <span className="tag" data-kind="bad">{unavailable}</span>
      )}
      {unavailablePartitions.length === 0 && underReplicated > 0 && (
        <span className="tag" data-kind="warn">{text.notInSync}</span>
      )}
    </>
  );
}

function MaxLagCell({ topic }: { readonly topic: Topic }) {
  const total = useTotal();
  const { slowestGroup, unavailablePartitions, unavailableCoordinators } = topic;
  if (slowestGroup === null || slowestGroup.lag === 0) return <span className="muted">–</span>;
  const { groupId, lagSeconds } = slowestGroup;
  const missing = [...unavailablePartitions, ...unavailableCoordinators];
  return (
    <>
      {lagSeconds !== null && `${total(lagSeconds, missing, duration)} · `}
      <a href={linkTo(["groups", groupId])} tabIndex={-1}>{groupId}</a>
    </>
  );
}

function columnsOf(text: Text, total: FormatTotal): Column<Topic>[] {
  return [
    {
      id: "name",
      title: text.name,
      width: "minmax(150px, 3fr)",
      sort: "name",
      cell: (topic) => <NameCell topic={topic} />,
    },
    {
      id: "partitions",
      title: text.partitions,
      width: "90px",
      isNumber: true,
      sort: "partitions",
      from: 640,
      cell: ({ partitions }) => count(partitions),
    },
    {
      id: "records",
      title: text.records,
      width: "minmax(112px, 1fr)",
      isNumber: true,
      sort: "records",
      cell: ({ records, unavailablePartitions }) => total(records, unavailablePartitions),
    },
    {
      id: "bytes",
      title: text.bytes,
      width: "minmax(76px, 1fr)",
      isNumber: true,
      sort: "bytes",
      from: 360,
      cell: (topic) => topic.bytes === null ? "–" : bytes(topic.bytes),
    },
    {
      id: "recordsPerSecond",
      title: text.perSecond,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      sort: "recordsPerSecond",
      from: 720,
      cell: ({ recordsPerSecond }) => recordsPerSecond === null ? "–" : rate(recordsPerSecond),
    },
    {
      id: "groups",
      title: text.groups,
      width: "90px",
      isNumber: true,
      sort: "groups",
      from: 820,
      cell: ({ groups, unavailableCoordinators }) => total(groups, unavailableCoordinators),
    },
    {
      id: "lagSeconds",
      title: text.slowest,
      width: "minmax(170px, 1.6fr)",
      sort: "lagSeconds",
      from: 960,
      cell: (topic) => <MaxLagCell topic={topic} />,
    },
  ];
}

/** What is sorted by numbers begins with the largest. */
export function orderOf(by: string, given: string | null): SortOrder {
  if (given === "asc" || given === "desc") return given;
  return by === "name" || by === "groupId" ? "asc" : "desc";
}

function pauseAfter(topics: readonly Topic[]): number {
  const isPending = ({ groups, unavailableCoordinators }: Topic) =>
    groups === null && unavailableCoordinators.length === 0;
  return topics.some(isPending) ? UNKNOWN_EVERY_MS : EVERY_MS;
}

type Opened = "create" | "change" | "empty" | "delete" | null;

interface BulkActionsProps {
  readonly selectedCount: number;
  readonly onOpen: (dialog: Opened) => void;
  readonly onClear: () => void;
}

function BulkActions({ selectedCount, onOpen, onClear }: BulkActionsProps) {
  const text = useTopicsText();
  if (selectedCount === 0) return null;
  return (
    <>
      <strong>{text.chosen(selectedCount)}</strong>
      <Button small onClick={() => onOpen("change")}>{text.change}</Button>
      <Button small onClick={() => onOpen("empty")}>{text.empty}</Button>
      <Button small kind="danger" onClick={() => onOpen("delete")}>{text.delete}</Button>
      <Button small kind="quiet" onClick={onClear}>{text.none}</Button>
    </>
  );
}

/** The topics that match the filter and sort order in the URL. */
function useTopics() {
  const { query } = useRoute();
  const by = query.get("sort") ?? "name";
  const sort = { by, order: orderOf(by, query.get("order")) };
  const q = query.get("q") ?? "";
  const internal = query.get("internal") === "true";
  const list = useList<Topic>(
    "topics",
    { q, sort: sort.by, order: sort.order, internal: internal || undefined, quick: true },
    pauseAfter,
  );
  return { list, q, sort, internal };
}

export function TopicList() {
  const text = useTopicsText();
  const total = useTotal();
  const canChange = useCan("admin");
  const [opened, setOpened] = useState<Opened>(null);
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  const { list, q, sort, internal } = useTopics();
  const close = () => setOpened(null);
  const changed = () => {
    close();
    setChosen(new Set());
    list.reload();
    void refresh("cluster");
  };
  const names = [...chosen];
  const create = canChange && (
    <Button kind="main" icon="add" onClick={() => setOpened("create")}>{text.create}</Button>
  );
  return (
    <Page title={text.topics} actions={create}>
      <div className="bar">
        <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={text.filter} />
        <Check
          label={text.internal}
          checked={internal}
          onChange={(internal) => changeQuery({ internal })}
        />
        <BulkActions
          selectedCount={chosen.size}
          onOpen={setOpened}
          onClear={() => setChosen(new Set())}
        />
        {list.total !== undefined && <span className="bar-facts">{text.count(list.total)}</span>}
      </div>
      <ListGrid
        list={list}
        label={text.topics}
        columns={columnsOf(text, total)}
        keyOf={({ name }) => name}
        sort={sort}
        onSort={({ by, order }) => changeQuery({ sort: by, order })}
        onOpen={({ name }) => go(linkTo(["topics", name]))}
        chosen={canChange ? chosen : undefined}
        onChoose={canChange ? setChosen : undefined}
        empty={
          <Empty
            icon="topics"
            title={q === "" ? text.noTopics : text.noMatch}
            actions={q === "" && create}
          >
            {q === "" && text.noTopicsWhy}
          </Empty>
        }
      />
      {opened === "create" && <CreateTopic onClose={close} />}
      {opened === "change" && <ChangeTopics names={names} onClose={close} onDone={changed} />}
      {opened === "empty" && <EmptyTopics names={names} onClose={close} onDone={changed} />}
      {opened === "delete" && <DeleteTopics names={names} onClose={close} onDone={changed} />}
    </Page>
  );
}
