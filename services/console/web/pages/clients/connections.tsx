import type { Client } from "../../../api/activity.ts";
import { bytes, duration } from "../../format.ts";
import { changeQuery, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Checkbox } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Connections",
  filter: "Filter by client, user or topic",
  count: (n: number) => pluralize(n, "client"),
  internal: "Show broker connections",
  client: "Client ID",
  unnamed: "(none)",
  software: "Software",
  host: "Host",
  user: "Principal",
  listener: "Listener",
  connections: "Connections",
  produced: "Produced",
  fetched: "Fetched",
  throttled: "Throttled",
  empty: "No connected clients",
  emptyHint: "Producers and consumers appear here with their client library and version.",
}, {
  label: "连接",
  filter: "按客户端、用户或主题筛选",
  count: (n: number) => `${n} 个客户端`,
  internal: "显示 Broker 连接",
  client: "客户端 ID",
  unnamed: "（无）",
  software: "软件",
  host: "主机",
  user: "Principal",
  listener: "监听器",
  connections: "连接数",
  produced: "已生产",
  fetched: "已拉取",
  throttled: "限流时长",
  empty: "暂无客户端连接",
  emptyHint: "生产者和消费者连接后，这里会显示其客户端库和版本。",
});

/** The bytes that a client has produced or fetched, and the topics involved. */
function Flow({ flow: { bytes: amount, topics } }: { readonly flow: Client["produced"] }) {
  if (amount === 0) return <span className="muted">–</span>;
  const names = topics.join(", ");
  return (
    <span title={names}>
      <span className="number">{bytes(amount)}</span> <span className="muted">{names}</span>
    </span>
  );
}

type Text = ReturnType<typeof useText>;

function trafficColumns(text: Text): Column<Client>[] {
  return [
    {
      id: "clientId",
      title: text.client,
      width: "minmax(110px, 1.6fr)",
      sort: "clientId",
      cell: ({ clientId }) => clientId || <span className="muted">{text.unnamed}</span>,
    },
    {
      id: "produced",
      title: text.produced,
      width: "minmax(110px, 1.8fr)",
      sort: "produced",
      cell: ({ produced }) => <Flow flow={produced} />,
    },
    {
      id: "fetched",
      title: text.fetched,
      width: "minmax(110px, 1.8fr)",
      sort: "fetched",
      cell: ({ fetched }) => <Flow flow={fetched} />,
    },
    {
      id: "throttledMs",
      title: text.throttled,
      width: "90px",
      isNumber: true,
      sort: "throttledMs",
      minGridWidth: 560,
      cell: ({ throttledMs }) =>
        throttledMs === 0 ? <span className="muted">–</span> : duration(throttledMs / 1000),
    },
  ];
}

function connectionColumns(text: Text): Column<Client>[] {
  return [
    {
      id: "software",
      title: text.software,
      width: "minmax(130px, 1.6fr)",
      sort: "software",
      minGridWidth: 720,
      cell: ({ software }) => software ?? "–",
    },
    {
      id: "host",
      title: text.host,
      width: "minmax(100px, 1fr)",
      sort: "host",
      minGridWidth: 840,
      cell: ({ host }) => host,
    },
    {
      id: "user",
      title: text.user,
      width: "minmax(130px, 1.2fr)",
      sort: "user",
      minGridWidth: 1080,
      cell: ({ user }) => user,
    },
    {
      id: "listener",
      title: text.listener,
      width: "minmax(100px, 1fr)",
      minGridWidth: 1300,
      cell: ({ listener }) => listener,
    },
    {
      id: "connections",
      title: text.connections,
      width: "106px",
      isNumber: true,
      sort: "connections",
      minGridWidth: 950,
      cell: ({ connections }) => connections,
    },
  ];
}

export function Connections() {
  const text = useText();
  const internal = useRoute().query.get("internal") === "true";
  const columns = [...trafficColumns(text), ...connectionColumns(text)];
  return (
    <ListView
      path="clients"
      query={{ internal: internal || undefined }}
      actions={() => (
        <Checkbox
          label={text.internal}
          checked={internal}
          onChange={(internal) => changeQuery({ internal })}
        />
      )}
      label={text.label}
      filter={text.filter}
      count={text.count}
      columns={columns}
      keyOf={({ clientId, host, user, listener, software }) =>
        [clientId, host, user, listener, software].join(" ")}
      empty={<EmptyState icon="clients" title={text.empty}>{text.emptyHint}</EmptyState>}
    />
  );
}
