import type { FoundConfig } from "../../../api/configs.ts";
import { linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import type { Column } from "../../ui/grid.tsx";
import { Empty } from "../../ui/notice.tsx";
import { ListView } from "../list_view.tsx";
import { readable } from "./readable.ts";

const useText = texts({
  filter: "Name, value or meaning",
  count: (n: number) => counted(n, "setting"),
  kind: "Of",
  name: "Setting",
  value: "Value",
  secret: "secret",
  none: "Nothing is set, or nothing fits",
  noneWhy: "Settings that follow their defaults are not listed here.",
}, {
  filter: "名称、值或说明",
  count: (n: number) => `${n} 项设置`,
  kind: "对象",
  name: "设置项",
  value: "值",
  secret: "保密",
  none: "没有已设置或匹配的项",
  noneWhy: "使用默认值的设置不会列在这里。",
});

const EVERY_MS = 30_000;

function linkOf({ kind, entity }: FoundConfig): string | null {
  if (kind === "topic") return linkTo(["topics", entity, "settings"]);
  if (kind === "broker") return linkTo(["configuration", entity]);
  return kind === "group" ? linkTo(["groups", entity]) : null;
}

export function ConfigSearch() {
  const text = useText();
  const columns: Column<FoundConfig>[] = [
    {
      id: "entity",
      title: text.kind,
      width: "minmax(130px, 1.4fr)",
      cell: (config) => {
        const link = linkOf(config);
        const name = `${config.kind} ${config.entity}`;
        return link === null ? name : <a href={link} tabIndex={-1}>{name}</a>;
      },
    },
    {
      id: "name",
      title: text.name,
      width: "minmax(140px, 1.6fr)",
      cell: ({ name }) => <code>{name}</code>,
    },
    {
      id: "value",
      title: text.value,
      width: "minmax(100px, 2fr)",
      cell: ({ name, value, isSensitive }) => (
        <>
          <code>{isSensitive ? text.secret : value}</code>{" "}
          <span className="muted">{readable(name, value)}</span>
        </>
      ),
    },
  ];
  return (
    <ListView
      path="configs"
      query={{ set: true }}
      label={text.name}
      filter={text.filter}
      count={text.count}
      columns={columns}
      keyOf={({ kind, entity, name }) => `${kind} ${entity} ${name}`}
      empty={<Empty icon="configuration" title={text.none}>{text.noneWhy}</Empty>}
      everyMs={EVERY_MS}
    />
  );
}
