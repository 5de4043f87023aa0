import type { Disk, Node } from "../../../api/cluster.ts";
import { bytes, count } from "../../format.ts";
import { counted, texts } from "../../text.ts";

const useText = texts({
  nodes: "Nodes and disks",
  node: (id: number) => `Node ${id}`,
  serving: "serving",
  fenced: "does not serve clients",
  unreachable: "does not answer",
  controller: "active controller",
  leads: (n: number) => `leads ${counted(n, "partition")}`,
  free: (free: string, total: string) => `${free} free of ${total}`,
}, {
  nodes: "节点与磁盘",
  node: (id: number) => `节点 ${id}`,
  serving: "服务中",
  fenced: "不服务客户端",
  unreachable: "没有响应",
  controller: "当前控制器",
  leads: (n: number) => `领导 ${count(n)} 个分区`,
  free: (free: string, total: string) => `剩余 ${free}，共 ${total}`,
});

/** From this share on a disk is shown as nearly full. */
const FULL = 0.9;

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
        <div className="meter" data-kind={used > FULL ? "warn" : undefined}>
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
      <h2>{text.nodes}</h2>
      <div className="cards">
        {nodes.map((node) => (
          <div key={node.id} className="card">
            <div className="card-head">
              <h3>
                {text.node(node.id)}{" "}
                {node.isActiveController && <span className="tag">{text.controller}</span>}
              </h3>
              <span className={`state ${node.state === "serving" ? "good" : "bad"}`}>
                {text[node.state]}
              </span>
            </div>
            <div className="page-facts">
              {node.host !== null && <span className="mono">{node.host}:{node.port}</span>}
              {node.isBroker && <span>{text.leads(node.partitionsLed)}</span>}
            </div>
            {node.disks.map((disk) => <DiskLine key={disk.path} disk={disk} />)}
          </div>
        ))}
      </div>
    </section>
  );
}
