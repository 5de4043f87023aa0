import type { BrokerBuild, PartitionState } from "../../../api/brokers.ts";
import type { Node } from "../../../api/cluster.ts";
import { useHasRole } from "../../data/me.ts";
import { bytes, count } from "../../format.ts";
import { changeQuery, linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useTotal } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { nodeName, NodeState } from "../overview/nodes.tsx";
import { Table, type TableColumn } from "./table.tsx";

/** The length of the longest IPv4 address. */
const UNBROKEN_HOST_LENGTH_MAX = 15;

/** The number of digits that are shown of a commit's hash. */
const SHORT_HASH_LENGTH = 7;

const useText = texts({
  brokers: "Brokers",
  broker: "Broker",
  controller: "active controller",
  state: "State",
  address: "Address",
  rack: "Rack",
  commit: "Commit",
  unknown: "unknown",
  replicas: "Replicas",
  leaders: "Leaders",
  preferred: "Preferred leaders",
  size: "Size",
  actions: "Actions",
  outOfSync: (n: number) => `${count(n)} out of sync`,
  unavailable: (n: number) => `${count(n)} unavailable`,
  electable: (n: number) => `${count(n)} led elsewhere`,
  drain: "Drain…",
  drainBroker: (id: number) => `Drain broker ${id}`,
}, {
  brokers: "Broker",
  broker: "Broker",
  controller: "活跃 Controller",
  state: "状态",
  address: "地址",
  rack: "机架",
  commit: "Commit",
  unknown: "未知",
  replicas: "副本",
  leaders: "Leader",
  preferred: "首选 Leader",
  size: "大小",
  actions: "操作",
  outOfSync: (n: number) => `${count(n)} 个未同步`,
  unavailable: (n: number) => `${count(n)} 个不可用`,
  electable: (n: number) => `${count(n)} 个未当选`,
  drain: "迁出…",
  drainBroker: (id: number) => `迁出 Broker ${id}`,
});

type Text = ReturnType<typeof useText>;

const partitionsLink = ({ id }: Node, state?: PartitionState) =>
  linkTo(["brokers", "partitions"], { broker: id, state });

function countColumns(text: Text): TableColumn<Node>[] {
  const tag = (n: number, kind: "warn" | "bad", label: (n: number) => string) =>
    n > 0 && <span className="tag" data-kind={kind}>{label(n)}</span>;
  return [
    {
      title: text.replicas,
      isNumber: true,
      cell: (node) => (
        <span className="tagged">
          <a href={partitionsLink(node)}>{count(node.replicas)}</a>
          {tag(node.outOfSyncReplicas, "warn", text.outOfSync)}
        </span>
      ),
    },
    {
      title: text.leaders,
      isNumber: true,
      cell: ({ partitionsLed, unavailableLeaders }) => (
        <span className="tagged">
          {count(partitionsLed)}
          {tag(unavailableLeaders, "bad", text.unavailable)}
        </span>
      ),
    },
    {
      title: text.preferred,
      isNumber: true,
      cell: ({ preferredLeaders, electableLeaders }) => (
        <span className="tagged">
          {count(preferredLeaders)}
          {tag(electableLeaders, "warn", text.electable)}
        </span>
      ),
    },
  ];
}

function commitColumn(text: Text, builds: readonly BrokerBuild[]): TableColumn<Node> {
  return {
    title: text.commit,
    cell: ({ id }) => {
      const commit = builds.find(({ nodeId }) => nodeId === id)?.commit;
      if (!commit) return <span className="muted">{text.unknown}</span>;
      const short = commit.replace(/^\w+/, (hash) => hash.slice(0, SHORT_HASH_LENGTH));
      return <span className="mono" title={commit}>{short}</span>;
    },
  };
}

interface BrokerTableProps {
  readonly brokers: readonly Node[];
  readonly builds: readonly BrokerBuild[];
  readonly hasController: boolean;
}

export function BrokerTable({ brokers, builds, hasController }: BrokerTableProps) {
  const text = useText();
  const total = useTotal();
  const isAdmin = useHasRole("admin");
  const rack: TableColumn<Node> = { title: text.rack, cell: ({ rack }) => rack ?? "–" };
  const drain: TableColumn<Node> = {
    title: text.actions,
    isAction: true,
    cell: ({ id }) => (
      <Button
        small
        aria-label={text.drainBroker(id)}
        disabled={!hasController}
        onClick={() => changeQuery({ action: "drain", target: id })}
      >
        {text.drain}
      </Button>
    ),
  };
  const columns: TableColumn<Node>[] = [
    {
      title: text.broker,
      cell: (node) => (
        <>
          {nodeName(node)}{" "}
          {node.isActiveController && <span className="tag">{text.controller}</span>}
        </>
      ),
    },
    { title: text.state, cell: (node) => <NodeState node={node} /> },
    {
      title: text.address,
      isWide: true,
      cell: ({ host, port }) => (
        <span className={host && host.length > UNBROKEN_HOST_LENGTH_MAX ? "mono wraps" : "mono"}>
          {host}:{port}
        </span>
      ),
    },
    ...brokers.some(({ rack }) => rack !== null) ? [rack] : [],
    commitColumn(text, builds),
    ...countColumns(text),
    {
      title: text.size,
      isNumber: true,
      cell: (node) => total(node.bytes, node.disks.filter(({ error }) => error !== null), bytes),
    },
    ...isAdmin ? [drain] : [],
  ];
  return <Table label={text.brokers} columns={columns} rows={brokers} keyOf={({ id }) => id} />;
}
