import { useState } from "react";
import type { Transaction, TransactionAborted } from "../../../api/activity.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useCan } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { duration } from "../../format.ts";
import { counted, texts } from "../../text.ts";
import { useTime } from "../../time.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import type { Column } from "../../ui/grid.tsx";
import { Empty } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { ListView } from "../list_view.tsx";

const useText = texts({
  label: "Transactions",
  filter: "Filter transactions",
  count: (n: number) => counted(n, "transaction"),
  id: "Transactional id",
  state: "State",
  started: "Began",
  duration: "Open for",
  topics: "Topics",
  abort: "Abort",
  title: (id: string) => `Abort the transaction of ${id}?`,
  about: "Its records are never seen by consumers of committed data. The producer gets an error.",
  plan: (topics: string) => `Ends it in ${topics}.`,
  done: (id: string) => `The transaction of ${id} is aborted.`,
  none: "No transactional producer",
  noneWhy:
    "Transactions that stay open make consumers of committed data wait. They are shown here.",
}, {
  label: "事务",
  filter: "筛选事务",
  count: (n: number) => `${n} 个事务`,
  id: "事务 ID",
  state: "状态",
  started: "开始时间",
  duration: "已持续",
  topics: "主题",
  abort: "中止",
  title: (id: string) => `中止 ${id} 的事务？`,
  about: "只读已提交数据的消费者永远不会看到其中的记录，生产者会收到错误。",
  plan: (topics: string) => `将在 ${topics} 中结束该事务。`,
  done: (id: string) => `${id} 的事务已中止。`,
  none: "没有事务性生产者",
  noneWhy: "未结束的事务会让只读已提交数据的消费者等待，会显示在这里。",
});

function topicsOf({ topics }: Transaction): string {
  return topics.map(({ topic, partitions }) => `${topic} (${partitions.join(", ")})`).join(", ");
}

interface AbortProps {
  readonly id: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

function Abort({ id, onClose, onDone }: AbortProps) {
  const text = useText();
  const changes: Change[] = [{ method: "DELETE", path: path("transactions", id) }];
  const plan = usePlan<TransactionAborted>(changes);
  return (
    <ChangeDialog
      title={text.title(id)}
      about={text.about}
      changes={changes}
      plan={plan}
      action={text.abort}
      isDangerous
      onClose={onClose}
      onDone={() => {
        say(text.done(id));
        onDone();
      }}
    >
      {([{ transaction }]) => <p>{text.plan(topicsOf(transaction))}</p>}
    </ChangeDialog>
  );
}

function useColumns(onAbort: (id: string) => void): Column<Transaction>[] {
  const text = useText();
  const formatTime = useTime();
  const canAbort = useCan("admin");
  return [
    {
      id: "transactionalId",
      title: text.id,
      width: "minmax(140px, 2fr)",
      sort: "transactionalId",
      cell: ({ transactionalId }) => transactionalId,
    },
    {
      id: "state",
      title: text.state,
      width: "minmax(110px, 1fr)",
      sort: "state",
      cell: ({ state }) => (
        <span className={`state ${state === "Ongoing" ? "warn" : "muted"}`}>{state}</span>
      ),
    },
    {
      id: "started",
      title: text.started,
      width: "172px",
      from: 760,
      cell: ({ startedAt }) => startedAt === null ? "–" : formatTime(startedAt, false),
    },
    {
      id: "duration",
      title: text.duration,
      width: "100px",
      isNumber: true,
      sort: "durationMs",
      from: 480,
      cell: ({ durationMs }) => durationMs === null ? "–" : duration(durationMs / 1000),
    },
    {
      id: "topics",
      title: text.topics,
      width: "minmax(130px, 2fr)",
      from: 860,
      cell: (transaction) => topicsOf(transaction) || "–",
    },
    ...(canAbort
      ? [{
        id: "abort",
        title: "",
        width: "96px",
        cell: ({ transactionalId, state }: Transaction) =>
          state === "Ongoing" && (
            <Button small onClick={() => onAbort(transactionalId)}>{text.abort}</Button>
          ),
      }]
      : []),
  ];
}

export function Transactions() {
  const text = useText();
  const [aborted, setAborted] = useState<string | null>(null);
  const columns = useColumns(setAborted);
  return (
    <ListView
      path="transactions"
      label={text.label}
      filter={text.filter}
      count={text.count}
      columns={columns}
      keyOf={({ transactionalId }) => transactionalId}
      empty={<Empty icon="clients" title={text.none}>{text.noneWhy}</Empty>}
      actions={({ reload }) =>
        aborted !== null && (
          <Abort
            id={aborted}
            onClose={() => setAborted(null)}
            onDone={() => {
              setAborted(null);
              reload();
            }}
          />
        )}
    />
  );
}
