import type { TopicDetails, TopicHistory } from "../../../api/topics.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { pluralize, texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { ConfigValue } from "../../ui/config_value.tsx";
import { ConfigTable } from "../configs/table.tsx";

const useText = texts({
  history: "Change history",
  since: (time: string) => `History before ${time} is no longer available.`,
  created: "Topic created",
  partitions: (n: string) => pluralize(n, "partition"),
  unset: "reset to default",
}, {
  history: "变更历史",
  since: (time: string) => `${time} 之前的历史已不可查。`,
  created: "主题已创建",
  partitions: (n: string) => `${n} 个分区`,
  unset: "恢复为默认值",
});

type Entry = TopicHistory["items"][number];

function History({ name }: { readonly name: string }) {
  const text = useText();
  const formatTime = useTime();
  const { data } = useResource<TopicHistory>(path("topics", name, "history"));
  if (data === undefined || data.items.length === 0) return null;
  const describe = ({ what, name, value }: Entry) => {
    if (what === "created") return text.created;
    if (what === "partitions") return text.partitions(value ?? "?");
    if (value === null) return `${name}: ${text.unset}`;
    return (
      <>
        {name} = <ConfigValue name={name ?? ""} value={value} />
      </>
    );
  };
  return (
    <section className="stack-small history">
      <h2>{text.history}</h2>
      <dl className="properties">
        {data.items.map((entry, i) => (
          <div key={i} className="property">
            <dt className="number">{formatTime(entry.timestamp, false)}</dt>
            <dd>{describe(entry)}</dd>
          </div>
        ))}
      </dl>
      {data.since !== null && <p className="muted">{text.since(formatTime(data.since, false))}</p>}
    </section>
  );
}

export function TopicConfigs({ topic: { name, configs } }: { readonly topic: TopicDetails }) {
  return (
    <div className="page-body stack">
      <ConfigTable
        kind="topic"
        entity={name}
        configs={configs}
        onChanged={() => void refresh(path("topics", name))}
      />
      <History name={name} />
    </div>
  );
}
