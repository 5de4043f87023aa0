/** A connector's committed offsets. */
import { useState } from "react";
import type { ConnectorOffset, ConnectorOffsets } from "../../../api/connectors.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Filter } from "../../ui/field.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { Table, type TableColumn } from "../brokers/table.tsx";
import { EditOffset, offsetText, partitionText, ResetOffsets } from "./offset_dialogs.tsx";
import type { KnownConnector } from "./parts.tsx";

const useText = texts({
  offsets: "Offsets",
  partition: "Partition",
  offset: "Offset",
  action: "Action",
  edit: "Edit…",
  editOf: (partition: string) => `Edit the offset of ${partition}`,
  reset: "Reset offsets…",
  source: "The positions in the source system from which the connector continues.",
  sink: "The next record that the connector consumes from each partition.",
  stopFirst: "To edit or reset offsets, stop the connector first.",
  empty: "The connector has no committed offsets.",
  filter: "Filter partitions",
  shown: (shown: number, all: number) => `Showing ${shown} of ${pluralize(all, "partition")}.`,
}, {
  offsets: "位移",
  partition: "分区",
  offset: "位移",
  action: "操作",
  edit: "编辑…",
  editOf: (partition: string) => `编辑 ${partition} 的位移`,
  reset: "重置位移…",
  source: "连接器将从源系统的这些位置继续。",
  sink: "连接器在各分区中要消费的下一条消息。",
  stopFirst: "如需编辑或重置位移，请先停止连接器。",
  empty: "此连接器没有已提交的位移。",
  filter: "筛选分区",
  shown: (shown: number, all: number) => `显示 ${all} 个分区中的 ${shown} 个。`,
});

const POLL_INTERVAL_MS = 3_000;

/** The table is not virtualized, so further rows are reached through the filter. */
const ROWS_MAX = 200;

interface OffsetTableProps {
  readonly type: KnownConnector["type"];
  readonly offsets: readonly ConnectorOffset[];
  readonly onEdit?: (entry: ConnectorOffset) => void;
}

function OffsetTable({ type, offsets, onEdit }: OffsetTableProps) {
  const text = useText();
  const [filter, setFilter] = useState("");
  const nameOf = (entry: ConnectorOffset) => partitionText(type, entry);
  const rows = offsets.filter((entry) => nameOf(entry).toLowerCase().includes(filter.toLowerCase()))
    .slice(0, ROWS_MAX);
  const columns: TableColumn<ConnectorOffset>[] = [
    { title: text.partition, cell: (entry) => <code className="wraps">{nameOf(entry)}</code> },
    {
      title: text.offset,
      isWide: true,
      cell: (entry) => <code className="wraps">{offsetText(type, entry)}</code>,
    },
  ];
  const edit: TableColumn<ConnectorOffset> = {
    title: text.action,
    isAction: true,
    cell: (entry) => (
      <Button
        small
        aria-label={text.editOf(nameOf(entry))}
        onClick={() => onEdit!(entry)}
      >
        {text.edit}
      </Button>
    ),
  };
  return (
    <div className="stack-small connector-offsets">
      {(offsets.length > ROWS_MAX || filter !== "") && (
        <div className="page-actions">
          <Filter value={filter} onChange={setFilter} placeholder={text.filter} />
          <span className="muted">{text.shown(rows.length, offsets.length)}</span>
        </div>
      )}
      <Table
        label={text.offsets}
        columns={onEdit ? [...columns, edit] : columns}
        rows={rows}
        keyOf={({ partition }) => partition}
      />
    </div>
  );
}

export function Offsets({ connector }: { readonly connector: KnownConnector }) {
  const text = useText();
  const { name, type, targetState, canAlter } = connector;
  const resource = path("connectors", name, "offsets");
  const { data, error, reload } = useResource<ConnectorOffsets>(resource, {
    pollMs: POLL_INTERVAL_MS,
  });
  const [open, setOpen] = useState<ConnectorOffset | "reset" | null>(null);
  const offsets = data?.offsets ?? [];
  const isStopped = targetState === "STOPPED";
  const canEdit = canAlter && isStopped && offsets.length > 0;
  const onClose = () => setOpen(null);
  const onDone = () => {
    onClose();
    void refresh(resource);
  };
  const dialog = { connector, onClose, onDone };
  return (
    <>
      <div className="connector-bar">
        <p className="muted">{text[type]} {canAlter && !isStopped && text.stopFirst}</p>
        {canAlter && (
          <Button disabled={!canEdit} onClick={() => setOpen("reset")}>{text.reset}</Button>
        )}
      </div>
      {error && <ErrorNotice error={error} onRetry={reload} />}
      {data?.offsets.length === 0 && <p>{text.empty}</p>}
      {offsets.length > 0 && (
        <OffsetTable type={type} offsets={offsets} onEdit={canEdit ? setOpen : undefined} />
      )}
      {open === "reset" && <ResetOffsets {...dialog} partitions={offsets.length} />}
      {open !== null && open !== "reset" && <EditOffset {...dialog} entry={open} />}
    </>
  );
}
