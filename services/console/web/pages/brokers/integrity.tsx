/** Each broker's damage, repairs and last scrub, followed by the damaged replicas. */
import type { BrokerStorage, DamagedReplica } from "../../../api/brokers.ts";
import type { Node } from "../../../api/cluster.ts";
import { count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { nodeName } from "../overview/nodes.tsx";
import type { StorageProps } from "./log_directories.tsx";
import { Table, type TableColumn } from "./table.tsx";

const useText = texts({
  title: "Data integrity",
  broker: "Broker",
  state: "State",
  intact: "no damage found",
  damaged: (logs: number) => `${logs} damaged ${logs === 1 ? "log" : "logs"}`,
  unknown: "unknown",
  repairs: "Repairs since start",
  lastScrub: "Last scrub",
  notYet: "not yet",
  disabled: "disabled",
  replicas: "Damaged replicas",
  partition: "Partition",
  damage: "Damage",
  repairing: "repairing",
  waiting: "waiting",
  lost: "no intact copy",
}, {
  title: "数据完整性",
  broker: "Broker",
  state: "状态",
  intact: "未发现损坏",
  damaged: (logs: number) => `${logs} 个日志已损坏`,
  unknown: "未知",
  repairs: "启动以来的修复次数",
  lastScrub: "上次校验",
  notYet: "尚未完成",
  disabled: "已禁用",
  replicas: "损坏的副本",
  partition: "分区",
  damage: "损坏位置",
  repairing: "修复中",
  waiting: "等待中",
  lost: "没有完好的副本",
});

interface Row {
  readonly node: Node;
  readonly report: BrokerStorage | undefined;
}

function State({ report }: Row) {
  const text = useText();
  if (report === undefined) return <span className="state muted">{text.unknown}</span>;
  if (report.damagedLogs === 0) return <span className="state good">{text.intact}</span>;
  return <span className="state bad">{text.damaged(report.damagedLogs)}</span>;
}

function LastScrub({ report }: Row) {
  const text = useText();
  const formatTime = useTime();
  if (report === undefined) return "–";
  if (!report.isScrubbingEnabled) return text.disabled;
  return report.lastScrub === null ? text.notYet : formatTime(report.lastScrub, false);
}

function DamagedReplicas({ brokers }: { readonly brokers: readonly Row[] }) {
  const text = useText();
  const rows = brokers.flatMap(({ node, report }) =>
    report?.damaged.map((replica) => ({ node, ...replica })) ?? []
  );
  if (rows.length === 0) return null;
  const columns: TableColumn<DamagedReplica & Pick<Row, "node">>[] = [
    {
      title: text.partition,
      cell: ({ topic, partition }) => <a href={linkTo(["topics", topic])}>{topic}-{partition}</a>,
    },
    { title: text.broker, cell: ({ node }) => nodeName(node) },
    {
      title: text.state,
      cell: ({ state }) => (
        <span className={`state ${state === "lost" ? "bad" : "warn"}`}>{text[state]}</span>
      ),
    },
    {
      title: text.damage,
      isWide: true,
      cell: ({ offsets, file, remedy }) => (
        <div className="wraps">
          <div>{offsets}</div>
          <code>{file}</code>
          <div className="muted">{remedy}</div>
        </div>
      ),
    },
  ];
  return (
    <Table
      label={text.replicas}
      columns={columns}
      rows={rows}
      keyOf={({ node, file }) => `${node.id} ${file}`}
    />
  );
}

export function Integrity({ brokers, storage }: StorageProps) {
  const text = useText();
  const rows = brokers.map((node): Row => ({
    node,
    report: storage.find(({ nodeId }) => nodeId === node.id),
  }));
  const columns: TableColumn<Row>[] = [
    { title: text.broker, cell: ({ node }) => nodeName(node) },
    { title: text.state, cell: (row) => <State {...row} /> },
    { title: text.lastScrub, cell: (row) => <LastScrub {...row} /> },
    {
      title: text.repairs,
      isNumber: true,
      cell: ({ report }) => report ? count(report.repairs) : "–",
    },
  ];
  return (
    <section className="stack-small">
      <h2>{text.title}</h2>
      <Table label={text.title} columns={columns} rows={rows} keyOf={({ node }) => node.id} />
      <DamagedReplicas brokers={rows} />
    </section>
  );
}
