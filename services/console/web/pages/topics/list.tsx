import { useState } from "react";
import type { Topic, TopicHealth } from "../../../api/topics.ts";
import type { SortOrder } from "../../../api/common.ts";
import { useList } from "../../data/list.ts";
import { useHasRole } from "../../data/me.ts";
import { refresh } from "../../data/resource.ts";
import { bytes, count, duration, rate } from "../../format.ts";
import { changeQuery, linkTo, navigate, useRoute } from "../../router.ts";
import { useReadOnlyReason } from "../../text/mirror.ts";
import { knownBytes, useTieringText } from "../../text/tiering.ts";
import { useTopicsText } from "../../text/topics.ts";
import { type FormatTotal, useTotal, useUnavailableText } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { Checkbox, Filter } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { Select } from "../../ui/select.tsx";
import { ListGrid } from "../list_view.tsx";
import { EditTopicConfigs } from "./edit_configs.tsx";
import { CreateTopic } from "./create.tsx";
import { DeleteTopics } from "./delete.tsx";
import { MirrorTag } from "./mirror.tsx";
import { PurgeTopics } from "./purge.tsx";

/** The polling interval for the visible rows. */
const POLL_INTERVAL_MS = 5_000;
/** The polling interval while the server is still looking up the topics' consumer groups. */
const PENDING_POLL_INTERVAL_MS = 500;

type Text = ReturnType<typeof useTopicsText>;

function NameCell({ topic }: { readonly topic: Topic }) {
  const text = useTopicsText();
  const { unavailable } = useUnavailableText();
  const { name, isInternal, withoutLeader, underReplicated, unavailablePartitions } = topic;
  return (
    <>
      <a href={linkTo(["topics", name])} tabIndex={-1}>{name}</a>{" "}
      {(isInternal || name === "_schemas") && <span className="tag">{text.internal}</span>}{" "}
      {topic.mirror && <MirrorTag mirror={topic.mirror} />}{" "}
      {withoutLeader > 0 && <span className="tag" data-kind="bad">{text.offline}</span>}
      {withoutLeader === 0 && unavailablePartitions.length > 0 && (
        <span className="tag" data-kind="bad">{unavailable}</span>
      )}
      {unavailablePartitions.length === 0 && underReplicated > 0 && (
        <span className="tag" data-kind="warn">{text.underReplicated}</span>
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

function definitionColumns(text: Text): Column<Topic>[] {
  return [
    {
      id: "name",
      title: text.name,
      width: "minmax(150px, 4fr)",
      sort: "name",
      cell: (topic) => <NameCell topic={topic} />,
    },
    {
      id: "partitions",
      title: text.partitions,
      width: "90px",
      isNumber: true,
      sort: "partitions",
      minGridWidth: 640,
      cell: ({ partitions }) => count(partitions),
    },
    {
      id: "replicationFactor",
      title: text.replicationFactor,
      width: "96px",
      isNumber: true,
      sort: "replicationFactor",
      minGridWidth: 820,
      cell: ({ replicationFactor }) => replicationFactor,
    },
    {
      id: "cleanupPolicy",
      title: text.cleanupPolicy,
      width: "124px",
      minGridWidth: 820,
      cell: ({ cleanupPolicy }) => cleanupPolicy === "" ? text.noPolicy : cleanupPolicy ?? "–",
    },
  ];
}

function activityColumns(text: Text, total: FormatTotal): Column<Topic>[] {
  return [
    {
      id: "records",
      title: text.records,
      width: "minmax(96px, 1fr)",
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
      minGridWidth: 440,
      cell: (topic) => topic.bytes === null ? "–" : bytes(topic.bytes),
    },
    {
      id: "recordsPerSecond",
      title: text.perSecond,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      sort: "recordsPerSecond",
      minGridWidth: 720,
      cell: ({ recordsPerSecond }) => recordsPerSecond === null ? "–" : rate(recordsPerSecond),
    },
    {
      id: "groups",
      title: text.groups,
      width: "76px",
      isNumber: true,
      sort: "groups",
      minGridWidth: 900,
      cell: ({ groups, unavailableCoordinators }) => total(groups, unavailableCoordinators),
    },
    {
      id: "lagSeconds",
      title: text.maxLag,
      width: "minmax(170px, 1.6fr)",
      sort: "lagSeconds",
      minGridWidth: 1040,
      cell: (topic) => <MaxLagCell topic={topic} />,
    },
  ];
}

/** Adds the remote size after the local one, if any listed topic is tiered. */
function useColumns(topics: readonly Topic[]): Column<Topic>[] {
  const text = useTopicsText();
  const columns = [...definitionColumns(text), ...activityColumns(text, useTotal())];
  const { localSize, remoteSize } = useTieringText();
  if (!topics.some(({ tiering }) => tiering)) return columns;
  const remote: Column<Topic> = {
    id: "remoteBytes",
    title: remoteSize,
    width: "minmax(100px, 1fr)",
    isNumber: true,
    minGridWidth: 820,
    cell: ({ tiering }) => tiering ? knownBytes(tiering.remoteBytes) : "",
  };
  return columns.flatMap((column) => {
    // Most of a tiered topic's data is remote, so a narrow grid omits the cleanup policy instead.
    if (column.id === "cleanupPolicy") return [{ ...column, minGridWidth: 1160 }];
    return column.id === "bytes" ? [{ ...column, title: localSize }, remote] : [column];
  });
}

/** Numeric columns sort in descending order by default. */
export function orderOf(by: string, requested: string | null): SortOrder {
  if (requested === "asc" || requested === "desc") return requested;
  return by === "name" || by === "groupId" ? "asc" : "desc";
}

function pollIntervalFor(topics: readonly Topic[]): number {
  const isPending = ({ groups, unavailableCoordinators }: Topic) =>
    groups === null && unavailableCoordinators.length === 0;
  return topics.some(isPending) ? PENDING_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
}

type DialogName = "create" | "change" | "purge" | "delete" | null;

interface BulkActionsProps {
  readonly selected: ReadonlySet<string>;
  readonly topics: readonly Topic[];
  readonly onOpen: (dialog: DialogName) => void;
  readonly onClear: () => void;
}

function BulkActions({ selected, topics, onOpen, onClear }: BulkActionsProps) {
  const text = useTopicsText();
  const readOnlyReason = useReadOnlyReason(topics.filter(({ name }) => selected.has(name)));
  if (selected.size === 0) return null;
  return (
    <>
      <strong>{text.selected(selected.size)}</strong>
      <Button small onClick={() => onOpen("change")}>{text.editConfigs}</Button>
      <Button
        small
        disabled={readOnlyReason !== undefined}
        title={readOnlyReason}
        onClick={() => onOpen("purge")}
      >
        {text.purge}
      </Button>
      <Button small kind="danger" onClick={() => onOpen("delete")}>{text.delete}</Button>
      <Button small kind="quiet" onClick={onClear}>{text.clearSelection}</Button>
    </>
  );
}

const HEALTH_FILTERS: readonly TopicHealth[] = ["under-replicated", "offline"];

function HealthFilter({ health }: { readonly health?: TopicHealth }) {
  const text = useTopicsText();
  return (
    <Select
      label={text.health}
      value={health ?? "all"}
      choices={[
        { value: "all", label: text.anyHealth },
        { value: "under-replicated", label: text.underReplicated },
        { value: "offline", label: text.offline },
      ]}
      onChange={(value) => changeQuery({ health: value === "all" ? null : value })}
    />
  );
}

/** The topics that match the filter and sort order in the URL. */
function useTopics() {
  const { query } = useRoute();
  const by = query.get("sort") ?? "name";
  const sort = { by, order: orderOf(by, query.get("order")) };
  const q = query.get("q") ?? "";
  const internal = query.get("internal") === "true";
  const health = HEALTH_FILTERS.find((each) => each === query.get("health"));
  const list = useList<Topic>(
    "topics",
    {
      q,
      sort: sort.by,
      order: sort.order,
      internal: internal || undefined,
      schemas: false,
      health,
      quick: true,
    },
    pollIntervalFor,
  );
  return { list, q, sort, internal, health };
}

export function TopicList() {
  const text = useTopicsText();
  const canChange = useHasRole("admin");
  const [openDialog, setOpenDialog] = useState<DialogName>(null);
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  const { list, q, sort, internal, health } = useTopics();
  const columns = useColumns(list.items);
  const close = () => setOpenDialog(null);
  const changed = () => {
    close();
    setSelected(new Set());
    list.reload();
    void refresh("cluster");
  };
  const names = [...selected];
  const create = canChange && (
    <Button
      kind="primary"
      icon="add"
      onClick={() => setOpenDialog("create")}
    >
      {text.create}
    </Button>
  );
  return (
    <Page title={text.topics} actions={create}>
      <div className="bar">
        <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={text.filter} />
        <HealthFilter health={health} />
        <Checkbox
          label={text.showInternal}
          checked={internal || health !== undefined}
          disabled={health !== undefined}
          onChange={(internal) => changeQuery({ internal })}
        />
        <BulkActions
          selected={selected}
          topics={list.items}
          onOpen={setOpenDialog}
          onClear={() => setSelected(new Set())}
        />
        {list.total !== undefined && <span className="bar-count">{text.count(list.total)}</span>}
      </div>
      <ListGrid
        list={list}
        label={text.topics}
        columns={columns}
        keyOf={({ name }) => name}
        sort={sort}
        onSort={({ by, order }) => changeQuery({ sort: by, order })}
        onOpen={({ name }) => navigate(linkTo(["topics", name]))}
        selected={canChange ? selected : undefined}
        onSelect={canChange ? setSelected : undefined}
        empty={q !== "" || health !== undefined
          ? <EmptyState icon="topics" title={text.noMatch} />
          : (
            <EmptyState icon="topics" title={text.empty} actions={create}>
              {text.emptyHint}
            </EmptyState>
          )}
      />
      {openDialog === "create" && <CreateTopic onClose={close} />}
      {openDialog === "change" && (
        <EditTopicConfigs names={names} onClose={close} onDone={changed} />
      )}
      {openDialog === "purge" && <PurgeTopics names={names} onClose={close} onDone={changed} />}
      {openDialog === "delete" && <DeleteTopics names={names} onClose={close} onDone={changed} />}
    </Page>
  );
}
