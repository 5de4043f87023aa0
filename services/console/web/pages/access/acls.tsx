import { useState } from "react";
import type { Acl, Acls as AclList, AclsChanged } from "../../../api/access.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useCan } from "../../data/me.ts";
import { useResource } from "../../data/resource.ts";
import { counted, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { Empty, Notice } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { plainChoices } from "../../ui/select.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Rights",
  filter: "User, topic or group",
  count: (n: number) => counted(n, "rule"),
  who: "Who",
  may: "May",
  mayNot: "may not",
  what: "What",
  host: "From",
  add: "New rule",
  addTitle: "New rule",
  removeTitle: "Remove this rule?",
  remove: "Remove",
  create: "Add",
  permission: "It",
  allow: "allows",
  deny: "forbids",
  operation: "To",
  kind: "Of",
  pattern: "Name",
  literal: "exactly",
  prefixed: "begins with",
  whoHint: "Such as User:app; User:* for everybody",
  nameHint: "* for all",
  resourceName: "Resource name",
  added: "The rule holds.",
  removed: "The rule is removed.",
  none: "No rules yet",
  noneWhy: "Rules say which user may read, write or change what.",
  off:
    "These rules are not checked: the nodes have no authorizer. Set authorizer.class.name to have " +
    "them checked.",
  adds: "Adds: ",
  removes: "Removes: ",
}, {
  label: "访问规则",
  filter: "用户、主题或消费组",
  count: (n: number) => `${n} 条规则`,
  who: "对象",
  may: "允许",
  mayNot: "禁止",
  what: "资源",
  host: "来源",
  add: "新建规则",
  addTitle: "新建规则",
  removeTitle: "移除这条规则？",
  remove: "移除",
  create: "添加",
  permission: "类型",
  allow: "允许",
  deny: "禁止",
  operation: "操作",
  kind: "资源类型",
  pattern: "名称",
  literal: "完全匹配",
  prefixed: "前缀匹配",
  whoHint: "例如 User:app；User:* 表示所有人",
  nameHint: "* 表示全部",
  resourceName: "资源名称",
  added: "规则已生效。",
  removed: "规则已移除。",
  none: "还没有规则",
  noneWhy: "规则规定哪个用户可以读取、写入或修改什么。",
  off: "这些规则未生效：节点没有启用授权器。请设置 authorizer.class.name。",
  adds: "添加：",
  removes: "移除：",
});

const OPERATIONS = [
  "read",
  "write",
  "all",
  "create",
  "delete",
  "alter",
  "describe",
  "describe-configs",
  "alter-configs",
  "idempotent-write",
  "cluster-action",
] as const satisfies readonly Acl["operation"][];

const KINDS = [
  "topic",
  "group",
  "cluster",
  "transactional-id",
  "delegation-token",
  "user",
] as const satisfies readonly Acl["resourceType"][];

function told(acl: Acl): string {
  const { principal, permission, operation, resourceType, resourceName, patternType } = acl;
  const name = patternType === "prefixed" ? `${resourceName}…` : resourceName;
  return `${principal} ${permission} ${operation} ${resourceType} ${name}`;
}

interface ChangeAclsProps {
  /** The rule that goes; without one, a new one is written. */
  readonly removed: Acl | null;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

const NEW: Acl = {
  resourceType: "topic",
  resourceName: "",
  patternType: "literal",
  principal: "User:",
  host: "*",
  operation: "read",
  permission: "allow",
};

function AclForm({ acl, onChange }: { readonly acl: Acl; readonly onChange: (acl: Acl) => void }) {
  const text = useText();
  const change = (change: Partial<Acl>) => onChange({ ...acl, ...change });
  return (
    <>
      <TextField
        label={text.who}
        hint={text.whoHint}
        value={acl.principal}
        onChange={(principal) => change({ principal })}
        autoFocus
      />
      <div className="columns">
        <SelectField
          label={text.permission}
          value={acl.permission}
          choices={[
            { value: "allow", label: text.allow },
            { value: "deny", label: text.deny },
          ]}
          onChange={(permission) => change({ permission })}
        />
        <SelectField<Acl["operation"]>
          label={text.operation}
          value={acl.operation}
          choices={plainChoices(OPERATIONS)}
          onChange={(operation) => change({ operation })}
        />
        <SelectField<Acl["resourceType"]>
          label={text.kind}
          value={acl.resourceType}
          choices={plainChoices(KINDS)}
          onChange={(resourceType) =>
            change({
              resourceType,
              resourceName: resourceType === "cluster" ? "kafka-cluster" : "",
            })}
        />
      </div>
      <div className="columns">
        <SelectField
          label={text.pattern}
          value={acl.patternType}
          choices={[
            { value: "literal", label: text.literal },
            { value: "prefixed", label: text.prefixed },
          ]}
          onChange={(patternType) => change({ patternType })}
        />
        <TextField
          label={text.resourceName}
          hint={text.nameHint}
          value={acl.resourceName}
          onChange={(resourceName) => change({ resourceName })}
        />
        <TextField label={text.host} value={acl.host} onChange={(host) => change({ host })} />
      </div>
    </>
  );
}

function ChangeAcls({ removed, onClose, onDone }: ChangeAclsProps) {
  const text = useText();
  const [acl, setAcl] = useState(NEW);
  const isComplete = /^[^:]+:.+$/.test(acl.principal) && acl.resourceName !== "";
  const body = removed !== null ? { delete: [removed] } : isComplete ? { create: [acl] } : null;
  const changes: Change[] | null = body && [{ method: "POST", path: "acls", body }];
  const plan = usePlan<AclsChanged>(changes);
  return (
    <ChangeDialog
      title={removed === null ? text.addTitle : text.removeTitle}
      changes={changes}
      plan={plan}
      action={removed === null ? text.create : text.remove}
      isDangerous={removed !== null}
      onClose={onClose}
      onDone={() => {
        say(removed === null ? text.added : text.removed);
        onDone();
      }}
      form={removed === null && <AclForm acl={acl} onChange={setAcl} />}
    >
      {([{ created, deleted }]) => (
        <>
          {created.map((acl, i) => <p key={i}>{text.adds}{told(acl)}</p>)}
          {deleted.map((acl, i) => <p key={i}>{text.removes}{told(acl)}</p>)}
        </>
      )}
    </ChangeDialog>
  );
}

function columnsOf(text: ReturnType<typeof useText>): Column<Acl>[] {
  return [
    {
      id: "principal",
      title: text.who,
      width: "minmax(120px, 1.4fr)",
      sort: "principal",
      cell: ({ principal }) => principal,
    },
    {
      id: "operation",
      title: text.may,
      width: "minmax(100px, 1fr)",
      cell: ({ operation, permission }) => (
        <>
          {permission === "deny" && <span className="tag" data-kind="bad">{text.mayNot}</span>}{" "}
          {operation}
        </>
      ),
    },
    {
      id: "resourceName",
      title: text.what,
      width: "minmax(140px, 2fr)",
      sort: "resourceName",
      cell: ({ resourceType, resourceName, patternType }) => (
        <>
          <span className="muted">{resourceType}</span> {resourceName}
          {patternType === "prefixed" && "…"}
        </>
      ),
    },
    {
      id: "host",
      title: text.host,
      width: "minmax(80px, 0.7fr)",
      from: 620,
      cell: ({ host }) => host,
    },
  ];
}

export function Acls() {
  const text = useText();
  const { data } = useResource<AclList>("acls?limit=1");
  const canChange = useCan("admin") && data?.isEnforced === true;
  const [removed, setRemoved] = useState<Acl | null | undefined>(undefined);
  const columns: Column<Acl>[] = [
    ...columnsOf(text),
    ...(canChange
      ? [{
        id: "remove",
        title: "",
        width: "100px",
        cell: (acl: Acl) => <Button small onClick={() => setRemoved(acl)}>{text.remove}</Button>,
      }]
      : []),
  ];
  return (
    <>
      {data?.isEnforced === false && (
        <div className="bar">
          <Notice>{text.off}</Notice>
        </div>
      )}
      <ListView
        path="acls"
        label={text.label}
        filter={text.filter}
        count={text.count}
        columns={columns}
        keyOf={told}
        empty={<Empty icon="access" title={text.none}>{text.noneWhy}</Empty>}
        actions={({ reload }) => (
          <>
            {canChange && (
              <Button kind="main" icon="add" onClick={() => setRemoved(null)}>{text.add}</Button>
            )}
            {removed !== undefined && (
              <ChangeAcls
                removed={removed}
                onClose={() => setRemoved(undefined)}
                onDone={() => {
                  setRemoved(undefined);
                  reload();
                }}
              />
            )}
          </>
        )}
      />
    </>
  );
}
