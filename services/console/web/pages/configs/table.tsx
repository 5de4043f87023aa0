/** The configs of a topic, broker or group, with the common ones first. */
import { useState } from "react";
import type { Config, ConfigKind } from "../../../api/configs.ts";
import { useHasRole } from "../../data/me.ts";
import { formatConfigValue } from "../../format_config.ts";
import { texts } from "../../text.ts";
import { useCommonConfigLabels, useConfigDescription } from "../../text/configs.ts";
import { Button } from "../../ui/button.tsx";
import { ConfigValue } from "../../ui/config_value.tsx";
import { Checkbox, Filter } from "../../ui/field.tsx";
import { EditConfig } from "./edit.tsx";

const useText = texts({
  filter: "Filter configs",
  overridesOnly: "Overrides only",
  edit: "Edit",
  remove: "Remove",
  common: "Common",
  other: "Other",
  ignored: "Ignored by Takhin",
  ignoredTag: "no effect",
  readOnly: "read-only",
  sensitive: "(sensitive)",
  notSet: "not set",
  noMatch: "No matching configs.",
  override: "override",
  differs: "differs between brokers",
  shadowed: "overridden per broker",
  brokers: (ids: readonly number[]) =>
    `${ids.length === 1 ? "Broker" : "Brokers"} ${ids.join(", ")}:`,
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
  remove: "移除",
  common: "常用",
  other: "其他",
  ignored: "Takhin 忽略的配置",
  ignoredTag: "不生效",
  readOnly: "只读",
  sensitive: "（敏感信息）",
  notSet: "未设置",
  noMatch: "没有匹配的配置。",
  override: "已覆盖",
  differs: "各 Broker 不一致",
  shadowed: "已被 Broker 配置覆盖",
  brokers: (ids: readonly number[]) => `Broker ${ids.join("、")}：`,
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

function CurrentValue(
  { config: { name, value, isSensitive, inherited } }: { readonly config: Config },
) {
  const text = useText();
  if (isSensitive) return <span className="muted">{text.sensitive}</span>;
  if (value === null && inherited?.value) {
    return (
      <>
        {formatConfigValue(inherited.name, inherited.value)}{" "}
        <span className="mono muted raw-value">{inherited.name}={inherited.value}</span>
      </>
    );
  }
  if (value === null || value === "") return <span className="muted">{text.notSet}</span>;
  return <ConfigValue name={name} value={value} />;
}

function BrokerValues({ config: { name, brokerValues } }: { readonly config: Config }) {
  const text = useText();
  if (brokerValues === undefined) return null;
  return (
    <>
      {brokerValues.map(({ value, brokers }) => (
        <div key={brokers[0]}>
          {text.brokers(brokers)} {value ? <ConfigValue name={name} value={value} /> : text.notSet}
        </div>
      ))}
      <div>
        <span className="tag" data-kind="warn">
          {brokerValues.length > 1 ? text.differs : text.shadowed}
        </span>
      </div>
    </>
  );
}

interface ConfigItemProps {
  readonly config: Config;
  readonly label?: string;
  readonly onEdit: (config: Config) => void;
}

function ConfigItem({ config, label, onEdit }: ConfigItemProps) {
  const text = useText();
  const canChange = useHasRole("admin");
  const { name, isSet, isReadOnly, ignoredReason } = config;
  const isIgnored = ignoredReason !== null;
  const action = isIgnored ? text.remove : text.edit;
  const describe = useConfigDescription();
  const description = ignoredReason ?? describe(config);
  return (
    <li>
      <div className="config-name">
        {label && <span className="config-label">{label}</span>}{" "}
        <code className={label && "muted"}>{name}</code>
        {description && <p className="muted">{description}</p>}
      </div>
      <div className="config-value">
        {(isSet || config.brokerValues === undefined) && (
          <>
            <CurrentValue config={config} />
            <div>
              <span className="tag" data-kind={isSet ? "accent" : undefined}>
                {isSet && config.source !== "all-brokers" ? text.override : text[config.source]}
              </span>{" "}
              {isIgnored && <span className="tag" data-kind="warn">{text.ignoredTag}</span>}
              {!isIgnored && isReadOnly && <span className="tag">{text.readOnly}</span>}
            </div>
          </>
        )}
        <BrokerValues config={config} />
      </div>
      {canChange && !isReadOnly && (isSet || !isIgnored) && (
        <Button
          small
          aria-label={`${action} ${name}`}
          onClick={() => onEdit(config)}
        >
          {action}
        </Button>
      )}
    </li>
  );
}

/** Within the other sections, overrides come first. Empty sections are omitted. */
function sectionsOf(configs: readonly Config[], commonNames: readonly string[]) {
  const sorted = configs
    .toSorted((a, b) => Number(b.isSet) - Number(a.isSet) || (a.name < b.name ? -1 : 1));
  const effective = sorted.filter(({ ignoredReason }) => ignoredReason === null);
  return ([
    ["common", commonNames.flatMap((name) => effective.filter((each) => each.name === name))],
    ["other", effective.filter(({ name }) => !commonNames.includes(name))],
    ["ignored", sorted.filter(({ ignoredReason }) => ignoredReason !== null)],
  ] as const).filter(([, { length }]) => length > 0);
}

export function ConfigTable({ kind, entity, configs, onChanged }: ConfigTableProps) {
  const text = useText();
  const labels = new Map<string, string>(Object.entries(useCommonConfigLabels()));
  const describe = useConfigDescription();
  const [filter, setFilter] = useState("");
  const [isOnlySet, setOnlySet] = useState(false);
  const [edited, setEdited] = useState<Config | null>(null);
  const words = filter.toLowerCase().split(/\s+/);
  const visibleConfigs = configs
    .filter((config) => {
      const all = [config.name, labels.get(config.name), describe(config)].join(" ").toLowerCase();
      return words.every((word) => all.includes(word));
    })
    .filter(({ isSet }) => isSet || !isOnlySet);
  const sections = sectionsOf(visibleConfigs, [...labels.keys()]);
  return (
    <section>
      <div className="bar config-bar">
        <Filter value={filter} onChange={setFilter} placeholder={text.filter} />
        <Checkbox label={text.overridesOnly} checked={isOnlySet} onChange={setOnlySet} />
      </div>
      {sections.map(([id, items]) => (
        <div key={id} className="config-section">
          {(id !== "other" || sections.length > 1) && <h2>{text[id]}</h2>}
          <ul className="configs">
            {items.map((config) => (
              <ConfigItem
                key={config.name}
                config={config}
                label={labels.get(config.name)}
                onEdit={setEdited}
              />
            ))}
          </ul>
        </div>
      ))}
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
