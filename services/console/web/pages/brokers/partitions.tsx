/** The partitions of all topics, filtered by state and broker. */
import type { ClusterPartition, PartitionState } from "../../../api/brokers.ts";
import type { Node } from "../../../api/cluster.ts";
import { count } from "../../format.ts";
import { changeQuery, linkTo, navigate, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { plainChoices, Select } from "../../ui/select.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Partitions",
  filter: "Filter by topic",
  count: (n: number) => pluralize(n, "partition"),
  partition: "Partition",
  state: "State",
  broker: "Broker",
  leader: "Leader",
  replicas: "Replicas",
  outOfSync: "Out of sync",
  all: "All",
  unavailable: "Unavailable",
  underReplicated: "Under-replicated",
  reassigning: "Reassigning",
  notPreferredLeader: "Leader not preferred",
  healthy: "Healthy",
  empty: "No matching partitions",
}, {
  label: "分区",
  filter: "按主题筛选",
  count: (n: number) => `${count(n)} 个分区`,
  partition: "分区",
  state: "状态",
  broker: "Broker",
  leader: "Leader",
  replicas: "副本",
  outOfSync: "未同步",
  all: "全部",
  unavailable: "不可用",
  underReplicated: "副本不足",
  reassigning: "重分配中",
  notPreferredLeader: "非首选 Leader",
  healthy: "正常",
  empty: "没有符合条件的分区",
});

const STATE_COLORS: Readonly<Record<PartitionState, string>> = {
  unavailable: "bad",
  underReplicated: "warn",
  reassigning: "muted",
  notPreferredLeader: "muted",
  healthy: "good",
};
const STATES = Object.keys(STATE_COLORS) as PartitionState[];

type TopicPartition = Pick<ClusterPartition, "topic" | "partition">;

export const partitionName = ({ topic, partition }: TopicPartition) => `${topic}-${partition}`;
const partitionLink = ({ topic }: TopicPartition) => linkTo(["topics", topic, "partitions"]);

export function PartitionLink({ row }: { readonly row: TopicPartition }) {
  return <a href={partitionLink(row)} tabIndex={-1}>{partitionName(row)}</a>;
}

function columnsOf(text: ReturnType<typeof useText>): Column<ClusterPartition>[] {
  const brokers = (id: "replicas" | "outOfSync", minGridWidth: number) => ({
    id,
    title: text[id],
    width: "minmax(90px, 1fr)",
    minGridWidth,
    cell: (row: ClusterPartition) => row[id].join(", ") || "–",
  });
  return [
    {
      id: "partition",
      title: text.partition,
      width: "minmax(150px, 3fr)",
      cell: (row) => <PartitionLink row={row} />,
    },
    {
      id: "state",
      title: text.state,
      width: "minmax(170px, 1.4fr)",
      cell: ({ state }) => <span className={`state ${STATE_COLORS[state]}`}>{text[state]}</span>,
    },
    {
      id: "leader",
      title: text.leader,
      width: "minmax(70px, 1fr)",
      minGridWidth: 620,
      cell: ({ leader }) => leader ?? "–",
    },
    brokers("replicas", 520),
    brokers("outOfSync", 430),
  ];
}

export function Partitions({ nodes }: { readonly nodes: readonly Node[] }) {
  const text = useText();
  const { query } = useRoute();
  const state = STATES.find((each) => each === query.get("state")) ?? "";
  const broker = query.get("broker") ?? "";
  const all = { value: "", label: text.all };
  const ids = nodes.filter(({ isBroker }) => isBroker).map(({ id }) => String(id));
  return (
    <ListView
      path="partitions"
      query={{ state, broker }}
      label={text.label}
      filter={text.filter}
      count={text.count}
      columns={columnsOf(text)}
      keyOf={partitionName}
      onOpen={(row) => navigate(partitionLink(row))}
      empty={<EmptyState icon="brokers" title={text.empty} />}
      actions={() => (
        <>
          <Select
            label={text.state}
            value={state}
            choices={[all, ...STATES.map((value) => ({ value, label: text[value] }))]}
            onChange={(state) => changeQuery({ state })}
          />
          <Select
            label={text.broker}
            value={broker}
            choices={[all, ...plainChoices(ids)]}
            onChange={(broker) => changeQuery({ broker })}
          />
        </>
      )}
    />
  );
}
