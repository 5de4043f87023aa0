import { useState } from "react";
import type { Acl, Acls as AclList, AclsChanged } from "../../../api/access.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useHasRole } from "../../data/me.ts";
import { useResource } from "../../data/resource.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState, Notice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { plainChoices } from "../../ui/select.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "ACLs",
  filter: "Filter ACLs",
  count: (n: number) => pluralize(n, "ACL"),
  principal: "Principal",
  operationColumn: "Operation",
  denied: "Deny",
  resource: "Resource",
  host: "Host",
  add: "Create ACL",
  createTitle: "Create ACL",
  deleteTitle: "Delete this ACL?",
  delete: "Delete",
  create: "Create",
  permission: "Permission",
  allow: "Allow",
  deny: "Deny",
  operation: "Operation",
  resourceType: "Resource type",
  patternType: "Pattern type",
  literal: "Literal",
  prefixed: "Prefixed",
  principalHint: "For example, User:app. User:* matches all users.",
  nameHint: "* matches any name",
  resourceName: "Resource name",
  created: "ACL created.",
  deleted: "ACL deleted.",
  empty: "No ACLs yet",
  emptyHint: "ACLs allow or deny a principal's operations on topics, groups and other resources.",
  notEnforced:
    "ACLs are not enforced because no authorizer is configured. Set authorizer.class.name " +
    "on the brokers.",
  creates: "Creates: ",
  deletes: "Deletes: ",
}, {
  label: "ACL",
  filter: "筛选 ACL",
  count: (n: number) => `${n} 条 ACL`,
  principal: "Principal",
  operationColumn: "操作",
  denied: "拒绝",
  resource: "资源",
  host: "主机",
  add: "新建 ACL",
  createTitle: "新建 ACL",
  deleteTitle: "删除这条 ACL？",
  delete: "删除",
  create: "创建",
  permission: "权限类型",
  allow: "允许",
  deny: "拒绝",
  operation: "操作",
  resourceType: "资源类型",
  patternType: "匹配方式",
  literal: "完全匹配",
  prefixed: "前缀匹配",
  principalHint: "例如 User:app；User:* 匹配所有用户",
  nameHint: "* 匹配所有名称",
  resourceName: "资源名称",
  created: "ACL 已创建。",
  deleted: "ACL 已删除。",
  empty: "暂无 ACL",
  emptyHint: "ACL 用于允许或拒绝 Principal 对主题、消费组等资源的操作。",
  notEnforced: "未配置授权器，ACL 不会生效。请在 Broker 上设置 authorizer.class.name。",
  creates: "创建：",
  deletes: "删除：",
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

const RESOURCE_TYPES = [
  "topic",
  "group",
  "cluster",
  "transactional-id",
  "delegation-token",
  "user",
] as const satisfies readonly Acl["resourceType"][];

function describeAcl(acl: Acl): string {
  const { principal, permission, operation, resourceType, resourceName, patternType } = acl;
  const name = patternType === "prefixed" ? `${resourceName}…` : resourceName;
  return `${principal} ${permission} ${operation} ${resourceType} ${name}`;
}

interface AclDialogProps {
  /** The ACL to delete, or null to create one. */
  readonly aclToDelete: Acl | null;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

const DEFAULT_ACL: Acl = {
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
        label={text.principal}
        hint={text.principalHint}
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
          label={text.resourceType}
          value={acl.resourceType}
          choices={plainChoices(RESOURCE_TYPES)}
          onChange={(resourceType) =>
            change({
              resourceType,
              resourceName: resourceType === "cluster" ? "kafka-cluster" : "",
            })}
        />
      </div>
      <div className="columns">
        <SelectField
          label={text.patternType}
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

function AclDialog({ aclToDelete, onClose, onDone }: AclDialogProps) {
  const text = useText();
  const [acl, setAcl] = useState(DEFAULT_ACL);
  const isComplete = /^[^:]+:.+$/.test(acl.principal) && acl.resourceName !== "";
  const body = aclToDelete !== null
    ? { delete: [aclToDelete] }
    : isComplete
    ? { create: [acl] }
    : null;
  const changes: Change[] | null = body && [{ method: "POST", path: "acls", body }];
  const plan = usePlan<AclsChanged>(changes);
  return (
    <ChangeDialog
      title={aclToDelete === null ? text.createTitle : text.deleteTitle}
      changes={changes}
      plan={plan}
      action={aclToDelete === null ? text.create : text.delete}
      isDangerous={aclToDelete !== null}
      onClose={onClose}
      onDone={() => {
        showToast(aclToDelete === null ? text.created : text.deleted);
        onDone();
      }}
      form={aclToDelete === null && <AclForm acl={acl} onChange={setAcl} />}
    >
      {([{ created, deleted }]) => (
        <>
          {created.map((acl, i) => <p key={i}>{text.creates}{describeAcl(acl)}</p>)}
          {deleted.map((acl, i) => <p key={i}>{text.deletes}{describeAcl(acl)}</p>)}
        </>
      )}
    </ChangeDialog>
  );
}

function columnsOf(text: ReturnType<typeof useText>): Column<Acl>[] {
  return [
    {
      id: "principal",
      title: text.principal,
      width: "minmax(120px, 1.4fr)",
      sort: "principal",
      cell: ({ principal }) => principal,
    },
    {
      id: "operation",
      title: text.operationColumn,
      width: "minmax(100px, 1fr)",
      cell: ({ operation, permission }) => (
        <>
          {permission === "deny" && <span className="tag" data-kind="bad">{text.denied}</span>}{" "}
          {operation}
        </>
      ),
    },
    {
      id: "resourceName",
      title: text.resource,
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
      minGridWidth: 620,
      cell: ({ host }) => host,
    },
  ];
}

export function Acls() {
  const text = useText();
  const { data } = useResource<AclList>("acls?limit=1");
  const canChange = useHasRole("admin") && data?.isEnforced === true;
  const [aclToDelete, setAclToDelete] = useState<Acl | null | undefined>(undefined);
  const columns: Column<Acl>[] = [
    ...columnsOf(text),
    ...(canChange
      ? [{
        id: "remove",
        title: "",
        width: "100px",
        cell: (acl: Acl) => (
          <Button small onClick={() => setAclToDelete(acl)}>{text.delete}</Button>
        ),
      }]
      : []),
  ];
  return (
    <>
      {data?.isEnforced === false && (
        <div className="bar">
          <Notice>{text.notEnforced}</Notice>
        </div>
      )}
      <ListView
        path="acls"
        label={text.label}
        filter={text.filter}
        count={text.count}
        columns={columns}
        keyOf={describeAcl}
        empty={<EmptyState icon="access" title={text.empty}>{text.emptyHint}</EmptyState>}
        actions={({ reload }) => (
          <>
            {canChange && (
              <Button kind="primary" icon="add" onClick={() => setAclToDelete(null)}>
                {text.add}
              </Button>
            )}
            {aclToDelete !== undefined && (
              <AclDialog
                aclToDelete={aclToDelete}
                onClose={() => setAclToDelete(undefined)}
                onDone={() => {
                  setAclToDelete(undefined);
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
