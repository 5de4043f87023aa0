/** Is all well, and if not, what is wrong; then what goes on. */
import type { Cluster, History } from "../../api/cluster.ts";
import { useResource } from "../data/resource.ts";
import { bytes, count, rate } from "../format.ts";
import { texts } from "../text.ts";
import { useTotal } from "../text/unavailable.ts";
import { useTime } from "../time.ts";
import { Chart } from "../ui/chart.tsx";
import { Icon } from "../ui/icon.tsx";
import { NodeNotice, Problem } from "../ui/notice.tsx";
import { Page } from "../ui/page.tsx";
import type { PlotData } from "../ui/plot.ts";
import { FirstMessage } from "./overview/first_message.tsx";
import { Nodes } from "./overview/nodes.tsx";
import { BusyTopics, SlowGroups } from "./overview/tops.tsx";

const useText = texts({
  overview: "Overview",
  good: "All is well",
  problems: (n: number) => n === 1 ? "One thing needs attention" : `${n} things need attention`,
  since: (time: string) => `since ${time}`,
  node: (id: number) => `Node ${id}: `,
  without: (ids: string) => `Traffic is shown without node ${ids}, which does not report it.`,
  version: (version: string) => `Takhin ${version}`,
  cluster: (id: string) => `cluster ${id}`,
  topics: (n: number): string => n === 1 ? "topic" : "topics",
  partitions: (n: number): string => n === 1 ? "partition" : "partitions",
  groups: (n: number): string => n === 1 ? "consumer group" : "consumer groups",
  stored: "stored",
  records: "records written a second",
  traffic: "Traffic a second",
  written: "written",
  read: "read",
  requests: "Requests a second",
  all: "all",
  failed: "failed",
}, {
  overview: "概览",
  good: "一切正常",
  problems: (n: number) => `有 ${n} 个问题需要处理`,
  since: (time: string) => `自 ${time} 起`,
  node: (id: number) => `节点 ${id}：`,
  without: (ids: string) => `流量不含节点 ${ids}，该节点未上报。`,
  version: (version: string) => `Takhin ${version}`,
  cluster: (id: string) => `集群 ${id}`,
  topics: () => "主题",
  partitions: () => "分区",
  groups: () => "消费组",
  stored: "已存储",
  records: "每秒写入记录数",
  traffic: "每秒流量",
  written: "写入",
  read: "读取",
  requests: "每秒请求数",
  all: "全部",
  failed: "失败",
});

/** How often numbers are asked for, in milliseconds: as often as the node notes what went through it. */
const EVERY_MS = 10_000;

/** To find the top five, the node looks at all: with each so many of them, it is asked less often. */
const THINGS_PER_PERIOD = 2_500;

const topsEveryMs = ({ partitions, groups }: Cluster) =>
  EVERY_MS * Math.min(12, 1 + Math.floor((partitions + (groups ?? 0)) / THINGS_PER_PERIOD));

function Health({ cluster }: { readonly cluster: Cluster }) {
  const text = useText();
  const formatTime = useTime();
  const { problems, nodes } = cluster;
  if (problems.length === 0) return null;
  return (
    <section className="stack-small" aria-label={text.problems(problems.length)}>
      {problems.map((problem, i) => (
        <NodeNotice
          key={`${problem.code} ${problem.nodeId} ${i}`}
          notice={problem}
          subject={nodes.length > 1 && problem.nodeId !== null
            ? text.node(problem.nodeId)
            : undefined}
        >
          {problem.since !== null && (
            <div className="muted number">{text.since(formatTime(problem.since, false))}</div>
          )}
        </NodeNotice>
      ))}
    </section>
  );
}

function Figures({ cluster, history }: { readonly cluster: Cluster; readonly history?: History }) {
  const text = useText();
  const total = useTotal();
  const last = history?.samples.at(-1);
  const missing = history?.missingNodes ?? [];
  const recordsIn = last === undefined || (last.recordsIn === 0 && missing.length > 0)
    ? null
    : last.recordsIn;
  return (
    <section className="figures">
      <Figure value={total(recordsIn, missing, rate)} name={text.records} />
      <Figure value={count(cluster.topics)} name={text.topics(cluster.topics)} link="#/topics" />
      <Figure value={count(cluster.partitions)} name={text.partitions(cluster.partitions)} />
      <Figure
        value={total(cluster.groups, cluster.unavailableCoordinators)}
        name={text.groups(cluster.groups ?? 0)}
        link="#/groups"
      />
      <Figure value={total(cluster.bytes, cluster.missingNodes, bytes)} name={text.stored} />
    </section>
  );
}

interface FigureProps {
  readonly value: string;
  readonly name: string;
  readonly link?: string;
}

function Figure({ value, name, link }: FigureProps) {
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
      { label: text.written, values: samples.map(({ bytesIn }) => bytesIn) },
      { label: text.read, values: samples.map(({ bytesOut }) => bytesOut) },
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
        <Chart label={text.traffic} data={traffic} format={bytes} />
      </div>
      <div className="card">
        <Chart label={text.requests} data={requests} format={rate} />
      </div>
    </div>
  );
}

export default function Overview() {
  const text = useText();
  const { data: cluster, error, reload } = useResource<Cluster>("cluster", { everyMs: EVERY_MS });
  const { data: history } = useResource<History>("history", { everyMs: EVERY_MS });
  const isGood = cluster?.problems.length === 0;
  return (
    <Page
      name={text.overview}
      title={cluster === undefined
        ? text.overview
        : (
          <span className={`headline ${isGood ? "good" : "warn"}`}>
            <Icon name={isGood ? "good" : "warning"} />
            {isGood ? text.good : text.problems(cluster.problems.length)}
          </span>
        )}
      facts={cluster && (
        <>
          <span>{text.version(cluster.version)}</span>
          <span>{text.cluster(cluster.clusterId)}</span>
        </>
      )}
    >
      <div className="page-body stack">
        {error && <Problem error={error} onRetry={reload} />}
        {cluster && (
          <>
            <Health cluster={cluster} />
            {cluster.topics === 0 && <FirstMessage />}
            <Figures cluster={cluster} history={history} />
            {history && history.samples.length > 1 && <Charts history={history} />}
            {history && history.missingNodes.length > 0 && (
              <p className="muted">{text.without(history.missingNodes.join(", "))}</p>
            )}
            <div className="cards">
              <BusyTopics everyMs={topsEveryMs(cluster)} />
              <SlowGroups everyMs={topsEveryMs(cluster)} />
            </div>
            <Nodes nodes={cluster.nodes} />
          </>
        )}
      </div>
    </Page>
  );
}
