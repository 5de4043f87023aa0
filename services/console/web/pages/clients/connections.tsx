import type { Client } from "../../../api/activity.ts";
import { bytes, duration } from "../../format.ts";
import { changeQuery, useRoute } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { Check } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { Empty } from "../../ui/notice.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Connections",
  filter: "Filter by client, user or topic",
  count: (n: number) => counted(n, "client"),
  internal: "Nodes, too",
  client: "Client",
  unnamed: "no name",
  software: "Software",
  host: "From",
  user: "User",
  listener: "Listener",
  connections: "Connections",
  produced: "Writes",
  fetched: "Reads",
  throttled: "Throttled",
  none: "Nobody is connected",
  noneWhy: "Producers and consumers are shown here with their software and its version.",
}, {
  label: "连接",
  filter: "按客户端、用户或主题筛选",
  count: (n: number) => `${n} 个客户端`,
  internal: "包括节点",
  client: "客户端",
  unnamed: "未命名",
  software: "软件",
  host: "来源",
  user: "用户",
  listener: "监听器",
  connections: "连接数",
  produced: "写入",
  fetched: "读取",
  throttled: "被限流",
  none: "没有客户端连接",
  noneWhy: "生产者和消费者连接后，会在这里显示其软件和版本。",
});

/** How much, and where to or from. */
function Flow({ flow: { bytes: amount, topics } }: { readonly flow: Client["produced"] }) {
  if (amount === 0) return <span className="muted">–</span>;
  const names = topics.join(", ");
  return (
    <span className="clipped" title={names}>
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
      from: 560,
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
      from: 720,
      cell: ({ software }) => software ?? "–",
    },
    {
      id: "host",
      title: text.host,
      width: "minmax(100px, 1fr)",
      sort: "host",
      from: 840,
      cell: ({ host }) => host,
    },
    {
      id: "user",
      title: text.user,
      width: "minmax(130px, 1.2fr)",
      sort: "user",
      from: 1080,
      cell: ({ user }) => user,
    },
    {
      id: "listener",
      title: text.listener,
      width: "minmax(100px, 1fr)",
      from: 1300,
      cell: ({ listener }) => listener,
    },
    {
      id: "connections",
      title: text.connections,
      width: "106px",
      isNumber: true,
      sort: "connections",
      from: 950,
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
        <Check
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
      empty={<Empty icon="clients" title={text.none}>{text.noneWhy}</Empty>}
    />
  );
}
