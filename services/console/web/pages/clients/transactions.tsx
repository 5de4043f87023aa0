import type { Transaction, TransactionAborted } from "../../../api/activity.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useHasRole } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { duration } from "../../format.ts";
import { changeQuery, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useStateName } from "../../text/states.ts";
import { useTime } from "../../use_time.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { ListView } from "../list_view.tsx";
import { FindHanging } from "./hanging_transactions.tsx";

const useText = texts({
  label: "Transactions",
  filter: "Filter transactions",
  count: (n: number) => pluralize(n, "transaction"),
  id: "Transactional ID",
  state: "State",
  started: "Started",
  duration: "Duration",
  topics: "Topics",
  abort: "Abort",
  title: (id: string) => `Abort the open transaction for ${id}?`,
  description:
    "Its records will never be visible to read_committed consumers, and the producer will " +
    "get an error.",
  preview: (topics: string) => `Aborts the transaction in ${topics}.`,
  done: (id: string) => `Transaction aborted for ${id}.`,
  empty: "No transactional producers",
  emptyHint: "Transactions appear here. An open transaction blocks read_committed consumers.",
}, {
  label: "事务",
  filter: "筛选事务",
  count: (n: number) => `${n} 个事务`,
  id: "事务 ID",
  state: "状态",
  started: "开始时间",
  duration: "持续时间",
  topics: "主题",
  abort: "中止",
  title: (id: string) => `中止 ${id} 的事务？`,
  description: "read_committed 消费者将永远看不到其中的消息，生产者会收到错误。",
  preview: (topics: string) => `将在 ${topics} 中中止该事务。`,
  done: (id: string) => `${id} 的事务已中止。`,
  empty: "暂无事务生产者",
  emptyHint: "事务会显示在这里。未结束的事务会阻塞 read_committed 消费者。",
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
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.abort}
      isDangerous
      onClose={onClose}
      onDone={() => {
        showToast(text.done(id));
        onDone();
      }}
    >
      {([{ transaction }]) => <p>{text.preview(topicsOf(transaction))}</p>}
    </ChangeDialog>
  );
}

function useColumns(onAbort: (id: string) => void): Column<Transaction>[] {
  const text = useText();
  const formatTime = useTime();
  const stateName = useStateName();
  const canAbort = useHasRole("admin");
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
        <span className={`state ${state === "Ongoing" ? "warn" : "muted"}`}>
          {stateName(state)}
        </span>
      ),
    },
    {
      id: "started",
      title: text.started,
      width: "172px",
      minGridWidth: 760,
      cell: ({ startedAt }) => startedAt === null ? "–" : formatTime(startedAt, false),
    },
    {
      id: "duration",
      title: text.duration,
      width: "100px",
      isNumber: true,
      sort: "durationMs",
      minGridWidth: 480,
      cell: ({ durationMs }) => durationMs === null ? "–" : duration(durationMs / 1000),
    },
    {
      id: "topics",
      title: text.topics,
      width: "minmax(130px, 2fr)",
      minGridWidth: 860,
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
  // The URL holds the dialog, so that a stalled group's page can link to it.
  const aborted = useRoute().query.get("abort");
  const setAborted = (abort: string | null) => changeQuery({ abort });
  const columns = useColumns(setAborted);
  return (
    <ListView
      path="transactions"
      label={text.label}
      filter={text.filter}
      count={text.count}
      columns={columns}
      keyOf={({ transactionalId }) => transactionalId}
      empty={<EmptyState icon="clients" title={text.empty}>{text.emptyHint}</EmptyState>}
      actions={({ reload }) => (
        <>
          <FindHanging />
          {aborted !== null && (
            <Abort
              key={aborted}
              id={aborted}
              onClose={() => setAborted(null)}
              onDone={() => {
                setAborted(null);
                reload();
              }}
            />
          )}
        </>
      )}
    />
  );
}
