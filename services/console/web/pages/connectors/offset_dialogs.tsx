/** The dialogs that edit and reset the offsets of a stopped connector. */
import { useState } from "react";
import type { ConnectorChanged, ConnectorOffset } from "../../../api/connectors.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { count } from "../../format.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { Field, TextField } from "../../ui/field.tsx";
import { indentJson } from "../../ui/json.tsx";
import { showToast } from "../../ui/toast.tsx";
import type { KnownConnector } from "./parts.tsx";

const useText = texts({
  editTitle: "Edit offset",
  offset: "Offset",
  notInteger: "Enter an offset: digits only.",
  save: "Save offset",
  unchanged: "The offset is unchanged.",
  rewinds: (records: string) =>
    `After you resume the connector, it writes up to ${pluralize(records, "record")} to the ` +
    "target again.",
  skips: (records: string) =>
    `After you resume the connector, it skips up to ${pluralize(records, "record")}. They never ` +
    "reach the target.",
  moves: "After you resume the connector, it continues from this position. An earlier position " +
    "writes records to the topics again, and a later one skips data permanently.",
  slot: "PostgreSQL cannot stream changes from before the replication slot's position.",
  saved: "Offset saved.",
  resetTitle: (name: string) => `Reset the offsets of ${name}?`,
  reset: "Reset offsets",
  deletes: (n: number) => `Deletes the offsets of ${pluralize(n, "partition")}.`,
  source: "After you resume the connector, it starts like a new one and reads its source again. " +
    "The topics keep their records, so they can get duplicates.",
  snapshot: "It takes a new snapshot unless snapshot.mode prevents that. The replication slot " +
    "remains.",
  sink: "After you resume the connector, it writes all retained records to the target again, " +
    "unless its config overrides auto.offset.reset. The target can get duplicates.",
  wasReset: "Offsets reset.",
}, {
  editTitle: "编辑位移",
  offset: "位移",
  notInteger: "请输入位移，只能包含数字。",
  save: "保存位移",
  unchanged: "位移没有变化。",
  rewinds: (records: string) => `恢复连接器后，最多 ${records} 条消息会再次写入目标系统。`,
  skips: (records: string) => `恢复连接器后，最多 ${records} 条消息会被跳过，不会写入目标系统。`,
  moves: "恢复连接器后，它将从此位置继续。位置提前会向主题重复写入消息，位置推后会永久跳过数据。",
  slot: "PostgreSQL 无法重新发送复制槽位置之前的变更。",
  saved: "位移已保存。",
  resetTitle: (name: string) => `重置 ${name} 的位移？`,
  reset: "重置位移",
  deletes: (n: number) => `将删除 ${n} 个分区的位移。`,
  source:
    "恢复连接器后，它会像新连接器一样重新读取源系统。主题中已有的消息会保留，因此可能出现重复。",
  snapshot: "除非 snapshot.mode 不允许，否则会重新执行快照。复制槽会保留。",
  sink:
    "恢复连接器后，除非配置覆盖了 auto.offset.reset，否则主题中保留的所有消息都会再次写入目标系统，可能出现重复。",
  wasReset: "位移已重置。",
});

type ConnectorType = KnownConnector["type"];

/** Returns `TOPIC-N` for a sink, and the JSON for a source. */
export function partitionText(type: ConnectorType, { partition }: ConnectorOffset): string {
  if (type === "source") return partition;
  const fields = JSON.parse(partition);
  return `${fields.kafka_topic}-${fields.kafka_partition}`;
}

/** Returns the number for a sink, and the JSON for a source. */
export function offsetText(type: ConnectorType, { offset }: ConnectorOffset): string {
  return type === "source" ? offset : /-?\d+/.exec(offset)![0];
}

interface DialogProps {
  readonly connector: KnownConnector;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

interface OffsetFieldProps {
  readonly type: ConnectorType;
  readonly value: string;
  readonly isValid: boolean;
  readonly onChange: (value: string) => void;
}

function OffsetField({ type, value, isValid, onChange }: OffsetFieldProps) {
  const text = useText();
  if (type === "sink") {
    const error = isValid ? undefined : text.notInteger;
    return (
      <TextField
        {...{ value, error, onChange }}
        label={text.offset}
        inputMode="numeric"
        autoFocus
      />
    );
  }
  return (
    <Field label={text.offset}>
      {(ids) => (
        <textarea
          className="input"
          rows={8}
          spellCheck={false}
          value={value}
          onChange={(event) => onChange(event.target.value)}
          {...ids}
        />
      )}
    </Field>
  );
}

export function EditOffset(
  { connector, entry, onClose, onDone }: DialogProps & { readonly entry: ConnectorOffset },
) {
  const text = useText();
  const { name, type, hasReplicationSlot } = connector;
  const before = type === "sink" ? offsetText(type, entry) : indentJson(entry.offset);
  const [input, setInput] = useState(before);
  const isValid = type === "source" || /^\d+$/.test(input.trim());
  const step = type === "sink" && isValid ? BigInt(input) - BigInt(before) : 0n;
  const isChanged = type === "sink" ? step !== 0n : indentJson(input) !== before;
  const offset = type === "sink" ? `{"kafka_offset":${BigInt(before) + step}}` : input;
  const body = { offsets: [{ partition: entry.partition, offset }] };
  const changes: Change[] | null = isValid
    ? [{ method: "PATCH", path: path("connectors", name, "offsets"), body }]
    : null;
  const plan = usePlan<ConnectorChanged>(changes);
  const consequence = type === "source"
    ? `${text.moves} ${hasReplicationSlot ? text.slot : ""}`
    : step < 0n
    ? text.rewinds(count(-step))
    : text.skips(count(step));
  return (
    <ChangeDialog
      title={text.editTitle}
      description={<code>{partitionText(type, entry)}</code>}
      changes={changes}
      plan={plan}
      action={text.save}
      isDangerous
      canApply={() => isChanged}
      form={<OffsetField type={type} value={input} isValid={isValid} onChange={setInput} />}
      onClose={onClose}
      onDone={() => {
        showToast(text.saved);
        onDone();
      }}
    >
      {() => <p>{isChanged ? consequence : text.unchanged}</p>}
    </ChangeDialog>
  );
}

export function ResetOffsets(
  { connector, partitions, onClose, onDone }: DialogProps & { readonly partitions: number },
) {
  const text = useText();
  const { name, type, hasReplicationSlot } = connector;
  const changes: Change[] = [{ method: "DELETE", path: path("connectors", name, "offsets") }];
  const plan = usePlan<ConnectorChanged>(changes);
  return (
    <ChangeDialog
      title={text.resetTitle(name)}
      changes={changes}
      plan={plan}
      action={text.reset}
      isDangerous
      onClose={onClose}
      onDone={() => {
        showToast(text.wasReset);
        onDone();
      }}
    >
      {() => (
        <div className="stack-small">
          <p>{text.deletes(partitions)}</p>
          <p>{text[type]} {hasReplicationSlot && text.snapshot}</p>
        </div>
      )}
    </ChangeDialog>
  );
}
