import { useState } from "react";
import type { Quota, QuotaChanged, QuotaEntity } from "../../../api/access.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useCan } from "../../data/me.ts";
import { bytes, count } from "../../format.ts";
import { counted, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { ChangesTable } from "../../ui/changes_table.tsx";
import { TextField } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { Empty } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Quotas",
  filter: "User, client or address",
  count: (n: number) => counted(n, "quota"),
  who: "For",
  limits: "Limits",
  everybody: "everybody else",
  add: "New quota",
  change: "Change",
  title: "Quota",
  user: "User",
  clientId: "Client id",
  ip: "Address",
  entityHint: "Empty: whoever it is. *: all that have no quota of their own.",
  none: "No quotas yet",
  noneWhy: "A quota limits how much a user, a client or an address may send, read and ask.",
  noLimit: "no limit",
  done: "The quota is changed.",
  producer_byte_rate: "Bytes written a second",
  consumer_byte_rate: "Bytes read a second",
  request_percentage: "Share of the request time, in percent",
  controller_mutation_rate: "Partitions made or deleted a second",
  connection_creation_rate: "New connections a second",
}, {
  label: "配额",
  filter: "用户、客户端或地址",
  count: (n: number) => `${n} 个配额`,
  who: "对象",
  limits: "限制",
  everybody: "其他所有人",
  add: "新建配额",
  change: "修改",
  title: "配额",
  user: "用户",
  clientId: "客户端 ID",
  ip: "地址",
  entityHint: "留空表示不限定；* 表示所有没有单独配额的对象。",
  none: "还没有配额",
  noneWhy: "配额限制用户、客户端或地址的写入、读取和请求量。",
  noLimit: "不限制",
  done: "配额已修改。",
  producer_byte_rate: "每秒写入字节数",
  consumer_byte_rate: "每秒读取字节数",
  request_percentage: "请求处理时间占比（%）",
  controller_mutation_rate: "每秒创建或删除的分区数",
  connection_creation_rate: "每秒新建连接数",
});

type Name = keyof Quota["values"];
const OF_CLIENTS: readonly Name[] = [
  "producer_byte_rate",
  "consumer_byte_rate",
  "request_percentage",
  "controller_mutation_rate",
];
const OF_ADDRESSES: readonly Name[] = ["connection_creation_rate"];

function limitText(name: Name, value: number): string {
  return name.endsWith("byte_rate") ? bytes(value) : count(Math.round(value));
}

const PARTS = ["user", "clientId", "ip"] as const;

/** The API has null for all that have no quota of their own; people write `*`. */
function entityOf(written: Readonly<Record<typeof PARTS[number], string>>): QuotaEntity | null {
  const given = PARTS.filter((part) => written[part] !== "");
  if (given.length === 0) return null;
  return Object.fromEntries(
    given.map((part) => [part, written[part] === "*" ? null : written[part]]),
  );
}

interface ChangeQuotaProps {
  readonly quota: Quota | null;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

function ChangeQuota({ quota, onClose, onDone }: ChangeQuotaProps) {
  const text = useText();
  const [who, setWho] = useState({ user: "", clientId: "", ip: "" });
  const [limits, setLimits] = useState<Partial<Record<Name, string>>>(
    Object.fromEntries(Object.entries(quota?.values ?? {}).map(([name, n]) => [name, String(n)])),
  );
  const entity = quota?.entity ?? entityOf(who);
  const names = entity?.ip !== undefined ? OF_ADDRESSES : OF_CLIENTS;
  const isWrong = (text = "") => text !== "" && !(Number(text) > 0);
  const values = Object.fromEntries(
    names
      .filter((name) => limits[name] !== undefined)
      .map((name) => [name, limits[name] === "" ? null : Number(limits[name])]),
  );
  const isComplete = entity !== null && Object.keys(values).length > 0 &&
    !names.some((name) => isWrong(limits[name]));
  const changes: Change[] | null = isComplete
    ? [{ method: "PATCH", path: "quotas", body: { entity, values } }]
    : null;
  const plan = usePlan<QuotaChanged>(changes);
  return (
    <ChangeDialog
      title={quota === null ? text.add : text.title}
      changes={changes}
      plan={plan}
      action={text.change}
      canApply={([{ changes }]) => changes.length > 0}
      onClose={onClose}
      onDone={() => {
        say(text.done);
        onDone();
      }}
      form={
        <>
          {quota === null && (
            <>
              <div className="columns">
                {PARTS.map((part) => (
                  <TextField
                    key={part}
                    label={text[part]}
                    value={who[part]}
                    onChange={(value) => setWho({ ...who, [part]: value.trim() })}
                  />
                ))}
              </div>
              <p className="muted">{text.entityHint}</p>
            </>
          )}
          {names.map((name) => (
            <TextField
              key={name}
              label={text[name]}
              inputMode="decimal"
              placeholder={text.noLimit}
              aria-invalid={isWrong(limits[name]) || undefined}
              value={limits[name] ?? ""}
              onChange={(value) => setLimits({ ...limits, [name]: value.trim() })}
            />
          ))}
        </>
      }
    >
      {([{ changes }]) => <ChangesTable changes={changes} />}
    </ChangeDialog>
  );
}

export function Quotas() {
  const text = useText();
  const canChange = useCan("admin");
  const [edited, setEdited] = useState<Quota | null | undefined>(undefined);
  const entityText = (entity: QuotaEntity) =>
    PARTS.filter((part) => entity[part] !== undefined)
      .map((part) => `${text[part]} ${entity[part] ?? text.everybody}`).join(", ");
  const columns: Column<Quota>[] = [
    {
      id: "entity",
      title: text.who,
      width: "minmax(140px, 1fr)",
      cell: ({ entity }) => entityText(entity),
    },
    {
      id: "values",
      title: text.limits,
      width: "minmax(160px, 2fr)",
      cell: ({ values }) =>
        Object.entries(values).map(([name, value]) =>
          `${text[name as Name]}: ${limitText(name as Name, value)}`
        ).join(", "),
    },
    ...(canChange
      ? [{
        id: "change",
        title: "",
        width: "100px",
        cell: (quota: Quota) => (
          <Button small onClick={() => setEdited(quota)}>{text.change}</Button>
        ),
      }]
      : []),
  ];
  return (
    <ListView
      path="quotas"
      label={text.label}
      filter={text.filter}
      count={text.count}
      columns={columns}
      keyOf={({ entity }) => JSON.stringify(entity)}
      empty={<Empty icon="access" title={text.none}>{text.noneWhy}</Empty>}
      actions={({ reload }) => (
        <>
          {canChange && (
            <Button kind="main" icon="add" onClick={() => setEdited(null)}>{text.add}</Button>
          )}
          {edited !== undefined && (
            <ChangeQuota
              quota={edited}
              onClose={() => setEdited(undefined)}
              onDone={() => {
                setEdited(undefined);
                reload();
              }}
            />
          )}
        </>
      )}
    />
  );
}
