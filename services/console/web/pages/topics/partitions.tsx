import type { Partition, TopicDetails } from "../../../api/topics.ts";
import { bytes, count } from "../../format.ts";
import { go, linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useUnavailableText } from "../../text/unavailable.ts";
import { type Column, Grid } from "../../ui/grid.tsx";

const useText = texts({
  partition: "Partition",
  leader: "Leader",
  replicas: "Copies on nodes",
  beginning: "First offset",
  end: "Next offset",
  records: "Records",
  bytes: "Size",
  none: "none",
  behind: (nodes: string) => `not in sync: ${nodes}`,
  open: "open transaction",
}, {
  partition: "分区",
  leader: "领导者",
  replicas: "副本所在节点",
  beginning: "起始位移",
  end: "下一位移",
  records: "记录数",
  bytes: "大小",
  none: "无",
  behind: (nodes: string) => `未同步：${nodes}`,
  open: "有未结束的事务",
});

function recordsOf({ beginning, end }: Partition): string {
  return beginning === null || end === null ? "–" : count(BigInt(end) - BigInt(beginning));
}

type Text = ReturnType<typeof useText>;

function replicaColumns(text: Text, name: string): Column<Partition>[] {
  return [
    {
      id: "partition",
      title: text.partition,
      width: "minmax(80px, 0.6fr)",
      cell: ({ partition }) => (
        <a href={linkTo(["topics", name, "messages"], { partition })} tabIndex={-1}>{partition}</a>
      ),
    },
    {
      id: "leader",
      title: text.leader,
      width: "minmax(70px, 0.6fr)",
      cell: ({ leader }) => leader ?? <span className="bad">{text.none}</span>,
    },
    {
      id: "replicas",
      title: text.replicas,
      width: "minmax(130px, 1.4fr)",
      from: 640,
      cell: ({ replicas, inSync }) => {
        const behind = replicas.filter((id) => !inSync.includes(id));
        return (
          <>
            {replicas.join(", ")}{" "}
            {behind.length > 0 && (
              <span className="tag" data-kind="warn">{text.behind(behind.join(", "))}</span>
            )}
          </>
        );
      },
    },
  ];
}

function logColumns(text: Text, unavailable: string): Column<Partition>[] {
  return [
    {
      id: "beginning",
      title: text.beginning,
      width: "minmax(100px, 1fr)",
      isNumber: true,
      from: 760,
      cell: ({ beginning }) => beginning === null ? "–" : count(beginning),
    },
    {
      id: "end",
      title: text.end,
      width: "minmax(100px, 1fr)",
      isNumber: true,
      from: 560,
      cell: ({ end, lastStable }) => (
        <>
          {lastStable !== null && end !== null && BigInt(lastStable) < BigInt(end) && (
            <span className="tag" data-kind="warn">{text.open}</span>
          )} {end === null ? "–" : count(end)}
        </>
      ),
    },
    {
      id: "records",
      title: text.records,
      width: "minmax(90px, 1fr)",
      isNumber: true,
      cell: (partition) =>
        partition.end === null
          ? <span className="tag" data-kind="bad">{unavailable}</span>
          : recordsOf(partition),
    },
    {
      id: "bytes",
      title: text.bytes,
      width: "minmax(70px, 0.8fr)",
      isNumber: true,
      cell: (partition) => partition.bytes === null ? "–" : bytes(partition.bytes),
    },
  ];
}

export function Partitions(
  { topic: { name, partitionDetails } }: { readonly topic: TopicDetails },
) {
  const text = useText();
  const { unavailable } = useUnavailableText();
  const columns = [...replicaColumns(text, name), ...logColumns(text, unavailable)];
  return (
    <Grid
      label={text.partition}
      columns={columns}
      rows={partitionDetails}
      keyOf={({ partition }) => String(partition)}
      onOpen={({ partition }) => go(linkTo(["topics", name, "messages"], { partition }))}
    />
  );
}
