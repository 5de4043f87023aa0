/** A source's snapshot requests, and the dialog that adds one. */
import { useState } from "react";
import type { ConnectorChanged, ConnectorSnapshots } from "../../../api/connectors.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { Field } from "../../ui/field.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import type { KnownConnector } from "./parts.tsx";

const POLL_INTERVAL_MS = 3_000;

const useText = texts({
  title: "Snapshots",
  open: "Snapshot tables",
  request: "Request snapshot",
  tables: "Tables (schema.table, comma-separated or one per line)",
  preview: "The task restarts and sends all rows of these tables again. It keeps its position in " +
    "the stream. A paused or stopped connector takes the snapshot when you resume it.",
  done: "Snapshot requested.",
  PENDING: "Pending",
  COMPLETED: "Completed",
  FAILED: "Failed",
}, {
  title: "快照",
  open: "为表创建快照",
  request: "请求快照",
  tables: "表（schema.table，用逗号分隔或每行一个）",
  preview:
    "任务会重启并重新发送这些表的所有行，增量位置保持不变。已暂停或停止的连接器会在恢复后执行快照。",
  done: "已请求快照。",
  PENDING: "等待完成",
  COMPLETED: "已完成",
  FAILED: "已失败",
});

interface DialogProps {
  readonly resource: string;
  readonly onClose: () => void;
}

function SnapshotDialog({ resource, onClose }: DialogProps) {
  const text = useText();
  const [input, setInput] = useState("");
  const tables = input.split(/[\n,]/).map((name) => name.trim()).filter((name) => name !== "");
  const changes: Change[] | null = tables.length > 0
    ? [{ method: "POST", path: resource, body: { tables } }]
    : null;
  const plan = usePlan<ConnectorChanged>(changes);
  return (
    <ChangeDialog
      title={text.open}
      changes={changes}
      plan={plan}
      action={text.request}
      onClose={onClose}
      onDone={() => {
        showToast(text.done);
        void refresh(resource);
        onClose();
      }}
      form={
        <Field label={text.tables}>
          {(ids) => (
            <textarea
              className="input"
              rows={4}
              spellCheck={false}
              value={input}
              onChange={(event) => setInput(event.target.value)}
              {...ids}
            />
          )}
        </Field>
      }
    >
      {() => <p className="connector-text">{text.preview}</p>}
    </ChangeDialog>
  );
}

export function Snapshots({ connector }: { readonly connector: KnownConnector }) {
  const text = useText();
  const [isOpen, setOpen] = useState(false);
  const resource = path("connectors", connector.name, "snapshots");
  const { data, error, reload } = useResource<ConnectorSnapshots>(resource, {
    pollMs: POLL_INTERVAL_MS,
  });
  if (!connector.canAlter && data?.snapshots.length === 0) return null;
  return (
    <section className="stack-small">
      <h2>{text.title}</h2>
      {connector.canAlter && (
        <div>
          <Button small onClick={() => setOpen(true)}>{text.open}</Button>
        </div>
      )}
      {error && <ErrorNotice error={error} onRetry={reload} />}
      {data?.snapshots.toReversed().map(({ id, tables, state, error }) => (
        <p key={id} className="connector-text">
          <span className="tag" data-kind={state === "FAILED" ? "bad" : undefined}>
            {text[state]}
          </span>
          {` ${tables.join(", ")}${error ? `: ${error}` : ""}`}
        </p>
      ))}
      {isOpen && <SnapshotDialog resource={resource} onClose={() => setOpen(false)} />}
    </section>
  );
}
