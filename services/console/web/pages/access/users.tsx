import { useState } from "react";
import type { User, UserChanged } from "../../../api/access.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useCan } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { counted, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { Empty } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Users",
  filter: "Filter users",
  count: (n: number) => counted(n, "user"),
  name: "Name",
  logins: "Logs in by",
  add: "New user",
  remove: "Remove",
  password: "Password",
  set: "Set the password",
  title: (name: string) => name === "" ? "New user" : `New password for ${name}`,
  removeTitle: (name: string) => `Remove ${name}?`,
  removeAbout: "Clients that log in with this name are refused from then on.",
  sets: (name: string) => `${name} logs in with this password from then on.`,
  removes: (name: string) => `${name} cannot log in any more.`,
  done: (name: string) => `${name} is changed.`,
  none: "No users yet",
  noneWhy:
    "Users with a password (SCRAM) are kept in the cluster. Others stand in the nodes' files.",
}, {
  label: "用户",
  filter: "筛选用户",
  count: (n: number) => `${n} 个用户`,
  name: "名称",
  logins: "登录方式",
  add: "新建用户",
  remove: "移除",
  password: "密码",
  set: "设置密码",
  title: (name: string) => name === "" ? "新建用户" : `为 ${name} 设置新密码`,
  removeTitle: (name: string) => `移除 ${name}？`,
  removeAbout: "此后使用该用户名登录的客户端将被拒绝。",
  sets: (name: string) => `${name} 此后使用此密码登录。`,
  removes: (name: string) => `${name} 将无法再登录。`,
  done: (name: string) => `${name} 已更新。`,
  none: "还没有用户",
  noneWhy: "使用密码（SCRAM）的用户保存在集群中，其他用户在节点的文件中配置。",
});

interface Edited {
  /** Empty for a new user. */
  readonly name: string;
  readonly isRemoved: boolean;
}

interface ChangeUserProps extends Edited {
  readonly onClose: () => void;
  readonly onDone: () => void;
}

function ChangeUser({ name: given, isRemoved, onClose, onDone }: ChangeUserProps) {
  const text = useText();
  const [name, setName] = useState(given);
  const [password, setPassword] = useState("");
  const isComplete = isRemoved || (name !== "" && password !== "");
  const changes: Change[] | null = isComplete
    ? [{
      method: isRemoved ? "DELETE" : "PUT",
      path: path("users", name),
      body: isRemoved ? undefined : { password },
    }]
    : null;
  const plan = usePlan<UserChanged>(changes);
  return (
    <ChangeDialog
      title={isRemoved ? text.removeTitle(given) : text.title(given)}
      about={isRemoved && text.removeAbout}
      changes={changes}
      plan={plan}
      action={isRemoved ? text.remove : text.set}
      isDangerous={isRemoved}
      onClose={onClose}
      onDone={() => {
        say(text.done(name));
        onDone();
      }}
      form={!isRemoved && (
        <>
          {given === "" && (
            <TextField label={text.name} value={name} onChange={setName} autoFocus />
          )}
          <TextField
            label={text.password}
            type="password"
            autoComplete="new-password"
            value={password}
            onChange={setPassword}
          />
        </>
      )}
    >
      {([{ name }]) => <p>{isRemoved ? text.removes(name) : text.sets(name)}</p>}
    </ChangeDialog>
  );
}

export function Users() {
  const text = useText();
  const canChange = useCan("admin");
  const [edited, setEdited] = useState<Edited | null>(null);
  const columns: Column<User>[] = [
    { id: "name", title: text.name, width: "minmax(120px, 1fr)", cell: ({ name }) => name },
    {
      id: "credentials",
      title: text.logins,
      width: "minmax(140px, 1.4fr)",
      cell: ({ credentials }) => credentials.map(({ mechanism }) => mechanism).join(", "),
    },
    ...(canChange
      ? [{
        id: "change",
        title: "",
        width: "minmax(190px, 0.8fr)",
        cell: ({ name }: User) => (
          <>
            <Button small onClick={() => setEdited({ name, isRemoved: false })}>
              {text.password}
            </Button>{" "}
            <Button small onClick={() => setEdited({ name, isRemoved: true })}>
              {text.remove}
            </Button>
          </>
        ),
      }]
      : []),
  ];
  return (
    <ListView
      path="users"
      label={text.label}
      filter={text.filter}
      count={text.count}
      columns={columns}
      keyOf={({ name }) => name}
      empty={<Empty icon="access" title={text.none}>{text.noneWhy}</Empty>}
      actions={({ reload }) => (
        <>
          {canChange && (
            <Button
              kind="main"
              icon="add"
              onClick={() => setEdited({ name: "", isRemoved: false })}
            >
              {text.add}
            </Button>
          )}
          {edited && (
            <ChangeUser
              {...edited}
              onClose={() => setEdited(null)}
              onDone={() => {
                setEdited(null);
                reload();
              }}
            />
          )}
        </>
      )}
    />
  );
}
