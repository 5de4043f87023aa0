/** Settings of a topic, a broker or a group: what is set comes first, and a word finds the others. */
import { useState } from "react";
import type { Config, ConfigKind } from "../../../api/configs.ts";
import { useCan } from "../../data/me.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Check, Filter } from "../../ui/field.tsx";
import { EditConfig } from "./edit.tsx";
import { readable } from "./readable.ts";

const useText = texts({
  filter: "Find a setting",
  onlySet: "Only what is set here",
  change: "Change",
  secret: "secret",
  none: "not set",
  noMatch: "No setting fits.",
  setHere: "set here",
  topic: "topic",
  group: "group",
  "client-metrics": "client metrics",
  "broker-logger": "logger",
  broker: "this broker",
  "all-brokers": "all brokers",
  file: "configuration file",
  default: "default",
}, {
  filter: "查找设置",
  onlySet: "仅显示在此设置的项",
  change: "修改",
  secret: "保密",
  none: "未设置",
  noMatch: "没有匹配的设置。",
  setHere: "在此设置",
  topic: "主题",
  group: "消费组",
  "client-metrics": "客户端指标",
  "broker-logger": "日志级别",
  broker: "本节点",
  "all-brokers": "所有节点",
  file: "配置文件",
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
  const meaning = readable(name, value);
  if (isSensitive) return <span className="muted">{text.secret}</span>;
  if (value === null || value === "") return <span className="muted">{text.none}</span>;
  return (
    <>
      <span className="mono">{value}</span>
      {meaning !== null && <span className="muted beside">{meaning}</span>}
    </>
  );
}

export function ConfigTable({ kind, entity, configs, onChanged }: ConfigTableProps) {
  const text = useText();
  const canChange = useCan("admin");
  const [wanted, setWanted] = useState("");
  const [isOnlySet, setOnlySet] = useState(false);
  const [edited, setEdited] = useState<Config | null>(null);
  const words = wanted.toLowerCase().split(/\s+/);
  const shown = configs
    .filter(({ name, documentation }) => {
      const all = `${name} ${documentation ?? ""}`.toLowerCase();
      return words.every((word) => all.includes(word));
    })
    .filter(({ isSet }) => isSet || !isOnlySet)
    .toSorted((a, b) => Number(b.isSet) - Number(a.isSet) || (a.name < b.name ? -1 : 1));
  return (
    <section>
      <div className="bar config-bar">
        <Filter value={wanted} onChange={setWanted} placeholder={text.filter} />
        <Check label={text.onlySet} checked={isOnlySet} onChange={setOnlySet} />
      </div>
      <ul className="configs">
        {shown.map((config) => (
          <li key={config.name}>
            <div className="config-name">
              <code>{config.name}</code>
              {config.documentation && <p className="muted">{config.documentation}</p>}
            </div>
            <div className="config-value">
              <ConfigValue config={config} />
              <div>
                <span className="tag" data-kind={config.isSet ? "accent" : undefined}>
                  {config.isSet ? text.setHere : text[config.source]}
                </span>
              </div>
            </div>
            {canChange && !config.isReadOnly && (
              <Button
                small
                aria-label={`${text.change} ${config.name}`}
                onClick={() => setEdited(config)}
              >
                {text.change}
              </Button>
            )}
          </li>
        ))}
      </ul>
      {shown.length === 0 && <p className="muted">{text.noMatch}</p>}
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
