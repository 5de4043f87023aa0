import type { Disk, Node } from "../../../api/cluster.ts";
import { bytes, count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";

const useText = texts({
  brokers: "Brokers",
  details: "View details",
  serving: "online",
  fenced: "offline (fenced)",
  unreachable: "offline",
  controller: "active controller",
  leaderCount: (n: number) => `Leader of ${pluralize(n, "partition")}`,
  free: (free: string, total: string) => `${free} free of ${total}`,
  brokersAndControllers: "Brokers and controllers",
}, {
  brokers: "Broker",
  details: "查看详情",
  serving: "运行中",
  fenced: "已离线（已隔离）",
  unreachable: "已离线",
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

export function NodeState({ node: { state } }: { readonly node: Node }) {
  const text = useText();
  return <span className={`state ${state === "serving" ? "good" : "bad"}`}>{text[state]}</span>;
}

export function DiskMeter({ disk: { totalBytes, usableBytes } }: { readonly disk: Disk }) {
  if (!totalBytes || usableBytes === null) return null;
  const used = 1 - usableBytes / totalBytes;
  const percent = `${Math.round(used * 100)}%`;
  return (
    <div className="disk-meter">
      <div className="meter" data-kind={used > DISK_USAGE_WARNING ? "warn" : undefined}>
        <div style={{ width: percent }} />
      </div>
      <span className="muted number">{percent}</span>
    </div>
  );
}

function DiskLine({ disk }: { readonly disk: Disk }) {
  const text = useText();
  const { path, error, totalBytes, usableBytes } = disk;
  return (
    <div className="stack-small">
      <div className="card-head">
        <code className="clipped">{path}</code>
        {totalBytes !== null && usableBytes !== null && (
          <span className="muted number">{text.free(bytes(usableBytes), bytes(totalBytes))}</span>
        )}
      </div>
      {error !== null && <span className="bad">{error}</span>}
      <DiskMeter disk={disk} />
    </div>
  );
}

export function Nodes({ nodes }: { readonly nodes: readonly Node[] }) {
  const text = useText();
  return (
    <section className="stack-small">
      <div className="card-head">
        <h2>
          {nodes.every(({ isBroker }) => isBroker) ? text.brokers : text.brokersAndControllers}
        </h2>
        <a href={linkTo(["brokers"])}>{text.details}</a>
      </div>
      <div className="cards">
        {nodes.map((node) => (
          <div key={node.id} className="card">
            <div className="card-head">
              <h3>
                {nodeName(node)}{" "}
                {node.isActiveController && <span className="tag">{text.controller}</span>}
              </h3>
              <NodeState node={node} />
            </div>
            <div className="page-summary">
              {node.host !== null && <span className="mono">{node.host}:{node.port}</span>}
              {node.isBroker && node.state === "serving" && (
                <span>{text.leaderCount(node.partitionsLed)}</span>
              )}
            </div>
            {node.disks.map((disk) => <DiskLine key={disk.path} disk={disk} />)}
          </div>
        ))}
      </div>
    </section>
  );
}
