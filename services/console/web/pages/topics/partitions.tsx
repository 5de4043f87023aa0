import type { Partition, TopicDetails } from "../../../api/topics.ts";
import { bytes, count, offset } from "../../format.ts";
import { linkTo, navigate } from "../../router.ts";
import { texts } from "../../text.ts";
import { knownBytes, uploadLag, useTieringText } from "../../text/tiering.ts";
import { useUnavailableText } from "../../text/unavailable.ts";
import { type Column, Grid } from "../../ui/grid.tsx";

const useText = texts({
  partition: "Partition",
  leader: "Leader",
  replicas: "Replicas",
  startOffset: "Start offset",
  endOffset: "End offset",
  records: "Records",
  bytes: "Size",
  none: "none",
  notInIsr: (nodes: string) => `not in ISR: ${nodes}`,
  openTransaction: "open transaction",
}, {
  partition: "分区",
  leader: "Leader",
  replicas: "副本",
  startOffset: "起始位移",
  endOffset: "结束位移",
  records: "消息数",
  bytes: "大小",
  none: "无",
  notInIsr: (nodes: string) => `不在 ISR 中：${nodes}`,
  openTransaction: "有未结束的事务",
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
      minGridWidth: 640,
      cell: ({ replicas, inSync }) => {
        const outOfSync = replicas.filter((id) => !inSync.includes(id));
        return (
          <>
            {replicas.join(", ")}{" "}
            {outOfSync.length > 0 && (
              <span className="tag" data-kind="warn">{text.notInIsr(outOfSync.join(", "))}</span>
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
      title: text.startOffset,
      width: "minmax(100px, 1fr)",
      isNumber: true,
      minGridWidth: 760,
      cell: ({ beginning }) => beginning === null ? "–" : offset(beginning),
    },
    {
      id: "end",
      title: text.endOffset,
      width: "minmax(100px, 1fr)",
      isNumber: true,
      minGridWidth: 560,
      cell: ({ end, lastStable }) => (
        <>
          {lastStable !== null && end !== null && BigInt(lastStable) < BigInt(end) && (
            <span className="tag" data-kind="warn">{text.openTransaction}</span>
          )} {end === null ? "–" : offset(end)}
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

function tieringColumns(text: ReturnType<typeof useTieringText>): Column<Partition>[] {
  return [
    {
      id: "remoteBytes",
      title: text.remoteSize,
      width: "minmax(100px, 0.9fr)",
      isNumber: true,
      minGridWidth: 480,
      cell: ({ tiering }) => knownBytes(tiering?.remoteBytes ?? null),
    },
    {
      id: "tieredEnd",
      title: text.tieredEnd,
      width: "minmax(110px, 1fr)",
      isNumber: true,
      minGridWidth: 1040,
      cell: ({ tiering }) => tiering?.tieredEnd ? offset(tiering.tieredEnd) : "–",
    },
    {
      id: "uploadLag",
      title: text.uploadLag,
      width: "minmax(130px, 1.2fr)",
      isNumber: true,
      minGridWidth: 920,
      cell: ({ tiering }) => tiering ? uploadLag(tiering) : "–",
    },
  ];
}

export function Partitions(
  { topic: { name, partitionDetails, tiering } }: { readonly topic: TopicDetails },
) {
  const text = useText();
  const { unavailable } = useUnavailableText();
  const tieringText = useTieringText();
  const columns = [
    ...replicaColumns(text, name),
    ...logColumns(tiering ? { ...text, bytes: tieringText.localSize } : text, unavailable),
    ...tiering ? tieringColumns(tieringText) : [],
  ];
  return (
    <Grid
      label={text.partition}
      columns={columns}
      rows={partitionDetails}
      keyOf={({ partition }) => String(partition)}
      onOpen={({ partition }) => navigate(linkTo(["topics", name, "messages"], { partition }))}
    />
  );
}
