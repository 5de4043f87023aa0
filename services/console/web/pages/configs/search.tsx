import type { FoundConfig } from "../../../api/configs.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { ConfigValue } from "../../ui/config_value.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  filter: "Name, value or resource",
  count: (n: number) => pluralize(n, "config"),
  resource: "Resource",
  name: "Config",
  value: "Value",
  sensitive: "(sensitive)",
  ignored: "no effect",
  empty: "No overrides found",
  emptyHint: "Configs that use their default value are not listed.",
}, {
  filter: "按名称、值或资源筛选",
  count: (n: number) => `${n} 项配置`,
  resource: "资源",
  name: "配置项",
  value: "值",
  sensitive: "（敏感信息）",
  ignored: "不生效",
  empty: "未找到覆盖默认值的配置",
  emptyHint: "使用默认值的配置不在此列出。",
});

const POLL_INTERVAL_MS = 30_000;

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
      title: text.resource,
      width: "minmax(140px, 2fr)",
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
      width: "minmax(95px, 1.4fr)",
      cell: ({ name, value, isSensitive, ignoredReason }) => (
        <>
          {isSensitive ? text.sensitive : <ConfigValue name={name} value={value ?? ""} />}{" "}
          {ignoredReason !== null && <span className="tag" data-kind="warn">{text.ignored}</span>}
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
      empty={<EmptyState icon="configuration" title={text.empty}>{text.emptyHint}</EmptyState>}
      pollMs={POLL_INTERVAL_MS}
    />
  );
}
