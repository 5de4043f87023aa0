import type { Quorum, QuorumMember } from "../../../api/brokers.ts";
import { count, duration } from "../../format.ts";
import { texts } from "../../text.ts";
import { Table, type TableColumn } from "./table.tsx";

const useText = texts({
  title: "Controller quorum",
  unknown: "The quorum's state is unknown, because no active controller responds.",
  summary: (epoch: number, fetching: number, voters: number, needed: number) =>
    `Epoch ${epoch}. Active voters: ${fetching} of ${voters}; the quorum needs ${needed}.`,
  node: "Node",
  nodeName: (id: number) => `Node ${id}`,
  role: "Role",
  leader: "Leader",
  voter: "Voter",
  observer: "Observer",
  state: "State",
  fetching: "active",
  notFetching: "not fetching",
  end: "Log end offset",
  lag: "Lag (records)",
  lastFetch: "Last fetch",
  ago: (time: string) => `${time} ago`,
}, {
  title: "Controller 仲裁",
  unknown: "没有活跃的 Controller 响应，仲裁状态未知。",
  summary: (epoch: number, fetching: number, voters: number, needed: number) =>
    `Epoch ${epoch}。活跃投票者 ${fetching}/${voters}，仲裁至少需要 ${needed} 个。`,
  node: "节点",
  nodeName: (id: number) => `节点 ${id}`,
  role: "角色",
  leader: "Leader",
  voter: "投票者",
  observer: "观察者",
  state: "状态",
  fetching: "活跃",
  notFetching: "未拉取",
  end: "日志末端位移",
  lag: "落后记录数",
  lastFetch: "上次拉取",
  ago: (time: string) => `${time}前`,
});

function columnsOf(text: ReturnType<typeof useText>): TableColumn<QuorumMember>[] {
  return [
    {
      title: text.node,
      cell: ({ id, directoryId }) => <span title={directoryId ?? ""}>{text.nodeName(id)}</span>,
    },
    {
      title: text.state,
      cell: ({ isFetching }) => (
        <span className={`state ${isFetching ? "good" : "bad"}`}>
          {isFetching ? text.fetching : text.notFetching}
        </span>
      ),
    },
    { title: text.role, isWide: true, cell: ({ role }) => text[role] },
    { title: text.end, isNumber: true, cell: ({ logEndOffset }) => logEndOffset ?? "–" },
    { title: text.lag, isNumber: true, cell: ({ lag }) => lag === null ? "–" : count(lag) },
    {
      title: text.lastFetch,
      isNumber: true,
      cell: ({ role, lastFetchAgeMs: ms }) =>
        role === "leader" || ms === null ? "–" : text.ago(duration(ms / 1000)),
    },
  ];
}

export function QuorumTable({ quorum }: { readonly quorum: Quorum | null }) {
  const text = useText();
  const voters = quorum?.members.filter(({ role }) => role !== "observer") ?? [];
  const fetching = voters.filter(({ isFetching }) => isFetching).length;
  const majority = Math.floor(voters.length / 2) + 1;
  return (
    <section className="stack-small">
      <div className="card-head">
        <h2>{text.title}</h2>
        {quorum !== null && (
          <span className="muted">
            {text.summary(quorum.epoch, fetching, voters.length, majority)}
          </span>
        )}
      </div>
      {quorum === null ? <p className="muted">{text.unknown}</p> : (
        <Table
          label={text.title}
          columns={columnsOf(text)}
          rows={quorum.members}
          keyOf={({ id, directoryId }) => `${id} ${directoryId}`}
        />
      )}
    </section>
  );
}
