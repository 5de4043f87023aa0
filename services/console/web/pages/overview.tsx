/** The overview page: cluster health first, then activity. */
import type { Cluster, History } from "../../api/cluster.ts";
import { useResource } from "../data/resource.ts";
import { bytes, count, rate } from "../format.ts";
import { texts } from "../text.ts";
import { useTotal } from "../text/unavailable.ts";
import { useTime } from "../time.ts";
import { Chart } from "../ui/chart.tsx";
import { Icon } from "../ui/icon.tsx";
import { ErrorNotice, ServerNotice } from "../ui/notice.tsx";
import { Page } from "../ui/page.tsx";
import type { PlotData } from "../ui/plot.ts";
import { GettingStarted } from "./overview/getting_started.tsx";
import { nodeName, Nodes } from "./overview/nodes.tsx";
import { TieredStorage } from "./overview/tiered_storage.tsx";
import { BusyTopics, LaggingGroups } from "./overview/top_lists.tsx";

const useText = texts({
  overview: "Overview",
  healthy: "Cluster is healthy",
  problems: (n: number) => n === 1 ? "1 issue needs attention" : `${n} issues need attention`,
  since: (time: string) => `since ${time}`,
  nodePrefix: (name: string) => `${name}: `,
  missingNodes: (ids: string) => `Throughput excludes brokers that are not reporting: ${ids}.`,
  version: (version: string) => `Takhin ${version}`,
  cluster: (id: string) => `Cluster ID ${id}`,
  topics: (n: number): string => n === 1 ? "topic" : "topics",
  partitions: (n: number): string => n === 1 ? "partition" : "partitions",
  groups: (n: number): string => n === 1 ? "consumer group" : "consumer groups",
  stored: "on disk",
  records: "records in/s",
  throughput: "Throughput (bytes/s)",
  bytesIn: "in",
  bytesOut: "out",
  requests: "Requests/s",
  all: "total",
  failed: "failed",
}, {
  overview: "概览",
  healthy: "集群运行正常",
  problems: (n: number) => `有 ${n} 个问题需要处理`,
  since: (time: string) => `自 ${time} 起`,
  nodePrefix: (name: string) => `${name}：`,
  missingNodes: (ids: string) => `吞吐量不含未上报数据的 Broker：${ids}。`,
  version: (version: string) => `Takhin ${version}`,
  cluster: (id: string) => `集群 ID ${id}`,
  topics: () => "主题",
  partitions: () => "分区",
  groups: () => "消费组",
  stored: "磁盘占用",
  records: "每秒写入消息数",
  throughput: "吞吐量（字节/秒）",
  bytesIn: "流入",
  bytesOut: "流出",
  requests: "每秒请求数",
  all: "全部",
  failed: "失败",
});

/** Matches the interval at which the server samples traffic. */
const POLL_INTERVAL_MS = 10_000;

/**
 * The server scans all partitions and groups to find the top five, so the polling interval grows by
 * one period for every this many of them.
 */
const ITEMS_PER_PERIOD = 2_500;

const topListPollMs = ({ partitions, groups }: Cluster) =>
  POLL_INTERVAL_MS * Math.min(12, 1 + Math.floor((partitions + (groups ?? 0)) / ITEMS_PER_PERIOD));

function Health({ cluster }: { readonly cluster: Cluster }) {
  const text = useText();
  const formatTime = useTime();
  const { problems, nodes } = cluster;
  if (problems.length === 0) return null;
  const prefixOf = (id: number) =>
    text.nodePrefix(nodeName(nodes.find((node) => node.id === id) ?? { id, isBroker: true }));
  return (
    <section className="stack-small" aria-label={text.problems(problems.length)}>
      {problems.map((problem, i) => (
        <ServerNotice
          key={`${problem.code} ${problem.nodeId} ${i}`}
          notice={problem}
          subject={nodes.length > 1 && problem.nodeId !== null
            ? prefixOf(problem.nodeId)
            : undefined}
        >
          {problem.since !== null && (
            <div className="muted number">{text.since(formatTime(problem.since, false))}</div>
          )}
        </ServerNotice>
      ))}
    </section>
  );
}

function Stats({ cluster, history }: { readonly cluster: Cluster; readonly history?: History }) {
  const text = useText();
  const total = useTotal();
  const last = history?.samples.at(-1);
  const missing = history?.missingNodes ?? [];
  const recordsIn = last === undefined || (last.recordsIn === 0 && missing.length > 0)
    ? null
    : last.recordsIn;
  return (
    <section className="figures">
      <Stat value={total(recordsIn, missing, rate)} name={text.records} />
      <Stat value={count(cluster.topics)} name={text.topics(cluster.topics)} link="#/topics" />
      <Stat value={count(cluster.partitions)} name={text.partitions(cluster.partitions)} />
      <Stat
        value={total(cluster.groups, cluster.unavailableCoordinators)}
        name={text.groups(cluster.groups ?? 0)}
        link="#/groups"
      />
      <Stat value={total(cluster.bytes, cluster.missingNodes, bytes)} name={text.stored} />
    </section>
  );
}

interface StatProps {
  readonly value: string;
  readonly name: string;
  readonly link?: string;
}

function Stat({ value, name, link }: StatProps) {
  const content = (
    <>
      <strong>{value}</strong>
      <span>{name}</span>
    </>
  );
  return link === undefined
    ? <div className="figure">{content}</div>
    : <a className="figure" href={link}>{content}</a>;
}

function Charts({ history: { samples } }: { readonly history: History }) {
  const text = useText();
  const timestamps = samples.map(({ timestamp }) => timestamp);
  const traffic: PlotData = {
    timestamps,
    series: [
      { label: text.bytesIn, values: samples.map(({ bytesIn }) => bytesIn) },
      { label: text.bytesOut, values: samples.map(({ bytesOut }) => bytesOut) },
    ],
  };
  const requests: PlotData = {
    timestamps,
    series: [
      { label: text.all, values: samples.map(({ requests }) => requests) },
      { label: text.failed, values: samples.map(({ errors }) => errors) },
    ],
  };
  return (
    <div className="cards">
      <div className="card">
        <Chart label={text.throughput} data={traffic} format={bytes} />
      </div>
      <div className="card">
        <Chart label={text.requests} data={requests} format={rate} />
      </div>
    </div>
  );
}

export default function Overview() {
  const text = useText();
  const { data: cluster, error, reload } = useResource<Cluster>("cluster", {
    pollMs: POLL_INTERVAL_MS,
  });
  const { data: history } = useResource<History>("history", { pollMs: POLL_INTERVAL_MS });
  const isHealthy = cluster?.problems.length === 0;
  return (
    <Page
      name={text.overview}
      title={cluster === undefined
        ? text.overview
        : (
          <span className={`headline ${isHealthy ? "good" : "warn"}`}>
            <Icon name={isHealthy ? "good" : "warning"} />
            {isHealthy ? text.healthy : text.problems(cluster.problems.length)}
          </span>
        )}
      summary={cluster && (
        <>
          <span>{text.version(cluster.version)}</span>
          <span>{text.cluster(cluster.clusterId)}</span>
        </>
      )}
    >
      <div className="page-body stack">
        {error && <ErrorNotice error={error} onRetry={reload} />}
        {cluster && (
          <>
            <Health cluster={cluster} />
            {cluster.topics === 0 && <GettingStarted />}
            <Stats cluster={cluster} history={history} />
            {history && history.samples.length > 1 && <Charts history={history} />}
            {history && history.missingNodes.length > 0 && (
              <p className="muted">{text.missingNodes(history.missingNodes.join(", "))}</p>
            )}
            <div className="cards">
              <BusyTopics pollMs={topListPollMs(cluster)} />
              <LaggingGroups pollMs={topListPollMs(cluster)} />
            </div>
            {cluster.tiering && <TieredStorage tiering={cluster.tiering} />}
            <Nodes nodes={cluster.nodes} />
          </>
        )}
      </div>
    </Page>
  );
}
