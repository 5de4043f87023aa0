/** The configs of a topic, broker or group, with overrides first. */
import { useState } from "react";
import type { Config, ConfigKind } from "../../../api/configs.ts";
import { useHasRole } from "../../data/me.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Checkbox, Filter } from "../../ui/field.tsx";
import { EditConfig } from "./edit.tsx";
import { formatConfigValue } from "./format_value.ts";

const useText = texts({
  filter: "Filter configs",
  overridesOnly: "Overrides only",
  edit: "Edit",
  sensitive: "(sensitive)",
  notSet: "not set",
  noMatch: "No matching configs.",
  override: "override",
  topic: "topic",
  group: "group",
  "client-metrics": "client metrics",
  "broker-logger": "logger",
  broker: "broker",
  "all-brokers": "cluster default",
  file: "static config",
  default: "default",
}, {
  filter: "筛选配置",
  overridesOnly: "仅显示已覆盖的配置",
  edit: "编辑",
  sensitive: "（敏感信息）",
  notSet: "未设置",
  noMatch: "没有匹配的配置。",
  override: "已覆盖",
  topic: "主题",
  group: "消费组",
  "client-metrics": "客户端指标",
  "broker-logger": "日志级别",
  broker: "Broker",
  "all-brokers": "集群默认",
  file: "静态配置",
  default: "默认",
});

interface ConfigTableProps {
  readonly kind: ConfigKind;
  readonly entity: string;
  readonly configs: readonly Config[];
  readonly onChanged: () => void;
}

function ConfigValue({ config }: { readonly config: Config }) {
  const text = useText();
  const { name, value, isSensitive } = config;
  const meaning = formatConfigValue(name, value);
  if (isSensitive) return <span className="muted">{text.sensitive}</span>;
  if (value === null || value === "") return <span className="muted">{text.notSet}</span>;
  return (
    <>
      <span className="mono">{value}</span>
      {meaning !== null && <span className="muted aside">{meaning}</span>}
    </>
  );
}

export function ConfigTable({ kind, entity, configs, onChanged }: ConfigTableProps) {
  const text = useText();
  const canChange = useHasRole("admin");
  const [filter, setFilter] = useState("");
  const [isOnlySet, setOnlySet] = useState(false);
  const [edited, setEdited] = useState<Config | null>(null);
  const words = filter.toLowerCase().split(/\s+/);
  const visibleConfigs = configs
    .filter(({ name, documentation }) => {
      const all = `${name} ${documentation ?? ""}`.toLowerCase();
      return words.every((word) => all.includes(word));
    })
    .filter(({ isSet }) => isSet || !isOnlySet)
    .toSorted((a, b) => Number(b.isSet) - Number(a.isSet) || (a.name < b.name ? -1 : 1));
  return (
    <section>
      <div className="bar config-bar">
        <Filter value={filter} onChange={setFilter} placeholder={text.filter} />
        <Checkbox label={text.overridesOnly} checked={isOnlySet} onChange={setOnlySet} />
      </div>
      <ul className="configs">
        {visibleConfigs.map((config) => (
          <li key={config.name}>
            <div className="config-name">
              <code>{config.name}</code>
              {config.documentation && <p className="muted">{config.documentation}</p>}
            </div>
            <div className="config-value">
              <ConfigValue config={config} />
              <div>
                <span className="tag" data-kind={config.isSet ? "accent" : undefined}>
                  {config.isSet ? text.override : text[config.source]}
                </span>
              </div>
            </div>
            {canChange && !config.isReadOnly && (
              <Button
                small
                aria-label={`${text.edit} ${config.name}`}
                onClick={() => setEdited(config)}
              >
                {text.edit}
              </Button>
            )}
          </li>
        ))}
      </ul>
      {visibleConfigs.length === 0 && <p className="muted">{text.noMatch}</p>}
      {edited && (
        <EditConfig
          kind={kind}
          entity={entity}
          config={edited}
          onClose={() => setEdited(null)}
          onDone={() => {
            setEdited(null);
            onChanged();
          }}
        />
      )}
    </section>
  );
}
