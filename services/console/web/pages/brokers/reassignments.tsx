/** The partitions that are being reassigned. */
import { useState } from "react";
import type { ReassignmentProgress as Row } from "../../../api/reassignments.ts";
import { useHasRole } from "../../data/me.ts";
import { count, duration } from "../../format.ts";
import { useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { ListView } from "../list_view.tsx";
import { Cancel } from "./cancel.tsx";
import { LeftoverThrottles } from "./leftover_throttles.tsx";
import { PartitionLink, partitionName } from "./partitions.tsx";
import { refreshBrokers } from "./plan_dialog.tsx";
import { Transition } from "./plan_preview.tsx";
import { PROGRESS_POLL_MS, ReassignmentProgress, useCopiedText } from "./progress.tsx";
import { byteRate } from "./throttle.tsx";

const useText = texts({
  label: "Reassignments",
  filter: "Filter by topic",
  count: (n: number) => pluralize(n, "partition"),
  partition: "Partition",
  replicas: "Replicas",
  copied: "Copied",
  rate: "Rate",
  eta: "Time left",
  waiting: (ids: string) => `Waiting for ${ids}`,
  actions: "Actions",
  cancel: "Cancel…",
  empty: "No reassignments in progress",
  emptyHint: "A drain or a rebalance shows its partitions here until their data is copied.",
  noMatch: "No matching reassignments",
}, {
  label: "分区重分配",
  filter: "按主题筛选",
  count: (n: number) => `${count(n)} 个分区`,
  partition: "分区",
  replicas: "副本",
  copied: "已复制",
  rate: "速率",
  eta: "剩余时间",
  waiting: (ids: string) => `等待 ${ids}`,
  actions: "操作",
  cancel: "取消…",
  empty: "没有进行中的分区重分配",
  emptyHint: "迁出或重新均衡时，正在复制数据的分区会显示在这里。",
  noMatch: "没有符合条件的重分配",
});

const without = (ids: readonly number[], omitted: readonly number[]) =>
  ids.filter((id) => !omitted.includes(id)).join(", ");

function useColumns(onCancel: (row: Row) => void): Column<Row>[] {
  const text = useText();
  const copied = useCopiedText();
  const cancel: Column<Row> = {
    id: "cancel",
    title: <span className="hidden-text">{text.actions}</span>,
    width: "104px",
    cell: (row) => <Button small onClick={() => onCancel(row)}>{text.cancel}</Button>,
  };
  return [
    {
      id: "partition",
      title: text.partition,
      width: "minmax(110px, 2fr)",
      cell: (row) => <PartitionLink row={row} />,
    },
    {
      id: "replicas",
      title: text.replicas,
      width: "minmax(140px, 1fr)",
      minGridWidth: 560,
      cell: ({ replicas, adding, removing }) => (
        <Transition before={without(replicas, adding)} after={without(replicas, removing)} />
      ),
    },
    {
      id: "copied",
      title: text.copied,
      width: "minmax(140px, 1fr)",
      isNumber: true,
      cell: (row) => copied(row) ?? "–",
    },
    {
      id: "rate",
      title: text.rate,
      width: "110px",
      isNumber: true,
      minGridWidth: 820,
      cell: ({ bytesPerSecond }) => bytesPerSecond === null ? "–" : byteRate(bytesPerSecond),
    },
    {
      id: "eta",
      title: text.eta,
      width: "130px",
      isNumber: true,
      minGridWidth: 700,
      cell: ({ etaMs, waitingFor }) => {
        if (waitingFor.length > 0) return text.waiting(waitingFor.join(", "));
        return etaMs === null ? "–" : duration(Math.ceil(etaMs / 1000));
      },
    },
    ...useHasRole("admin") ? [cancel] : [],
  ];
}

export function Reassignments() {
  const text = useText();
  const [canceled, setCanceled] = useState<Row | null>(null);
  const columns = useColumns(setCanceled);
  const empty = useRoute().query.get("q")
    ? <EmptyState icon="brokers" title={text.noMatch} />
    : <EmptyState icon="brokers" title={text.empty}>{text.emptyHint}</EmptyState>;
  return (
    <>
      <div className="reassignment-summary">
        <ReassignmentProgress />
        <LeftoverThrottles />
      </div>
      <ListView
        path="reassignments"
        label={text.label}
        filter={text.filter}
        count={text.count}
        columns={columns}
        keyOf={partitionName}
        pollMs={PROGRESS_POLL_MS}
        empty={empty}
        actions={({ reload }) =>
          canceled !== null && (
            <Cancel
              only={canceled}
              onClose={() => setCanceled(null)}
              onDone={() => {
                setCanceled(null);
                reload();
                refreshBrokers();
              }}
            />
          )}
      />
    </>
  );
}
