import type { BrokerStorage } from "../../../api/brokers.ts";
import type { Disk, Node } from "../../../api/cluster.ts";
import { bytes } from "../../format.ts";
import { texts } from "../../text.ts";
import { DiskMeter, nodeName } from "../overview/nodes.tsx";
import { Table, type TableColumn } from "./table.tsx";

const useText = texts({
  title: "Log directories",
  broker: "Broker",
  path: "Path",
  state: "State",
  online: "online",
  offline: "offline",
  full: "full",
  stalled: "stalled",
  unknown: "unknown",
  logs: "Logs",
  free: "Free",
  capacity: "Capacity",
  usage: "Disk usage",
}, {
  title: "日志目录",
  broker: "Broker",
  path: "路径",
  state: "状态",
  online: "在线",
  offline: "离线",
  full: "已满",
  stalled: "无响应",
  unknown: "未知",
  logs: "日志大小",
  free: "剩余空间",
  capacity: "总容量",
  usage: "磁盘使用率",
});

interface Row {
  readonly node: Node;
  /** Null if the broker did not report its directories. */
  readonly disk: Disk | null;
}

export interface StorageProps {
  readonly brokers: readonly Node[];
  readonly storage: readonly BrokerStorage[];
}

function DiskState({ node, disk, storage }: Row & Pick<StorageProps, "storage">) {
  const text = useText();
  if (disk === null) return <span className="state muted">{text.unknown}</span>;
  const report = storage.find(({ nodeId }) => nodeId === node.id);
  if (report?.stalledDirectories.includes(disk.path)) {
    return <span className="state bad">{text.stalled}</span>;
  }
  if (report?.fullDirectories.includes(disk.path)) {
    return <span className="state bad">{text.full}</span>;
  }
  if (disk.error === null) return <span className="state good">{text.online}</span>;
  return <span className="state bad" title={disk.error}>{text.offline}</span>;
}

export function LogDirectories({ brokers, storage }: StorageProps) {
  const text = useText();
  const rows = brokers.flatMap((node): Row[] =>
    node.disks.length === 0 ? [{ node, disk: null }] : node.disks.map((disk) => ({ node, disk }))
  );
  const size = (
    title: string,
    field: "bytes" | "usableBytes" | "totalBytes",
  ): TableColumn<Row> => ({
    title,
    isNumber: true,
    cell: ({ disk }) => disk === null || disk[field] === null ? "–" : bytes(disk[field]),
  });
  const columns: TableColumn<Row>[] = [
    { title: text.broker, cell: ({ node }) => nodeName(node) },
    { title: text.state, cell: (row) => <DiskState {...row} storage={storage} /> },
    {
      title: text.path,
      isWide: true,
      cell: ({ disk }) => disk === null ? "–" : <code className="wraps">{disk.path}</code>,
    },
    size(text.logs, "bytes"),
    size(text.free, "usableBytes"),
    size(text.capacity, "totalBytes"),
    {
      title: text.usage,
      isWide: true,
      cell: ({ disk }) => disk?.totalBytes ? <DiskMeter disk={disk} /> : "–",
    },
  ];
  return (
    <section className="stack-small">
      <h2>{text.title}</h2>
      <Table
        label={text.title}
        columns={columns}
        rows={rows}
        keyOf={({ node, disk }) => `${node.id} ${disk?.path}`}
      />
    </section>
  );
}
