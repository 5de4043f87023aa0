import type { Disk, Node } from "../../../api/cluster.ts";
import { bytes, count } from "../../format.ts";
import { pluralize, texts } from "../../text.ts";

const useText = texts({
  brokers: "Brokers",
  serving: "online",
  fenced: "fenced",
  unreachable: "unreachable",
  controller: "active controller",
  leaderCount: (n: number) => `Leader of ${pluralize(n, "partition")}`,
  free: (free: string, total: string) => `${free} free of ${total}`,
  brokersAndControllers: "Brokers and controllers",
}, {
  brokers: "Broker",
  serving: "运行中",
  fenced: "已隔离",
  unreachable: "无法连接",
  controller: "活跃 Controller",
  leaderCount: (n: number) => `${count(n)} 个 Leader 分区`,
  free: (free: string, total: string) => `剩余 ${free}，共 ${total}`,
  brokersAndControllers: "Broker 与 Controller",
});

/** A disk is shown as nearly full above this fraction. */
const DISK_USAGE_WARNING = 0.9;

/** Both languages use the English names of the roles. */
export function nodeName({ id, isBroker }: Pick<Node, "id" | "isBroker">): string {
  return `${isBroker ? "Broker" : "Controller"} ${id}`;
}

function DiskLine({ disk }: { readonly disk: Disk }) {
  const text = useText();
  const { path, error, totalBytes, usableBytes } = disk;
  const used = totalBytes === null || usableBytes === null ? null : 1 - usableBytes / totalBytes;
  return (
    <div className="stack-small">
      <div className="card-head">
        <code className="clipped">{path}</code>
        {used !== null && (
          <span className="muted number">{text.free(bytes(usableBytes!), bytes(totalBytes!))}</span>
        )}
      </div>
      {error !== null && <span className="bad">{error}</span>}
      {used !== null && (
        <div className="meter" data-kind={used > DISK_USAGE_WARNING ? "warn" : undefined}>
          <div style={{ width: `${Math.round(used * 100)}%` }} />
        </div>
      )}
    </div>
  );
}

export function Nodes({ nodes }: { readonly nodes: readonly Node[] }) {
  const text = useText();
  return (
    <section className="stack-small">
      <h2>{nodes.every(({ isBroker }) => isBroker) ? text.brokers : text.brokersAndControllers}</h2>
      <div className="cards">
        {nodes.map((node) => (
          <div key={node.id} className="card">
            <div className="card-head">
              <h3>
                {nodeName(node)}{" "}
                {node.isActiveController && <span className="tag">{text.controller}</span>}
              </h3>
              <span className={`state ${node.state === "serving" ? "good" : "bad"}`}>
                {text[node.state]}
              </span>
            </div>
            <div className="page-summary">
              {node.host !== null && <span className="mono">{node.host}:{node.port}</span>}
              {node.isBroker && <span>{text.leaderCount(node.partitionsLed)}</span>}
            </div>
            {node.disks.map((disk) => <DiskLine key={disk.path} disk={disk} />)}
          </div>
        ))}
      </div>
    </section>
  );
}
