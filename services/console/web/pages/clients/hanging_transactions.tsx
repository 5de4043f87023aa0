/** Finds hanging transactions on request, because the search reads every partition's producers. */
import { useState } from "react";
import type {
  HangingAborted,
  HangingTransactions,
  OpenTransaction,
} from "../../../api/activity.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useHasRole } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { useUncached } from "../../data/uncached.ts";
import { changeQuery, useRoute } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  find: "Find hanging…",
  title: "Hanging transactions",
  description:
    "No coordinator will end a hanging transaction, so it blocks read_committed consumers.",
  checking: "Checking all partitions…",
  none: "No hanging transactions found.",
  position: (partition: string, offset: string, producer: string) =>
    `${partition}, from offset ${offset}, producer ${producer}`,
  coordinatorUnavailable: "Status unknown: a transaction coordinator is unavailable.",
  notAuthorized: "Status unknown: ACLs may hide its owner.",
  markerOverdue: "Status unknown: its coordinator has not written the marker in time.",
  unchecked: "Failed to check these topics: ",
  close: "Close",
  abort: "Abort",
  confirm: "Abort this hanging transaction?",
  effect: "Its records in this partition will never be visible to read_committed consumers.",
  done: "Transaction aborted.",
}, {
  find: "查找悬挂事务…",
  title: "悬挂事务",
  description: "悬挂事务不会被任何协调器结束，因此会一直阻塞 read_committed 消费者。",
  checking: "正在检查所有分区…",
  none: "未发现悬挂事务。",
  position: (partition: string, offset: string, producer: string) =>
    `${partition}，起始位移 ${offset}，生产者 ${producer}`,
  coordinatorUnavailable: "状态未知：有事务协调器不可用。",
  notAuthorized: "状态未知：ACL 可能隐藏了它的所有者。",
  markerOverdue: "状态未知：协调器未按时写入事务标记。",
  unchecked: "无法检查以下主题：",
  close: "关闭",
  abort: "中止",
  confirm: "中止此悬挂事务？",
  effect: "read_committed 消费者将永远看不到它在此分区中的消息。",
  done: "事务已中止。",
});

function Position({ topic, partition, startOffset, transactionalId, producerId }: OpenTransaction) {
  const producer = transactionalId ?? producerId;
  return <div>{useText().position(`${topic}-${partition}`, startOffset, producer)}</div>;
}

function Abort({ target, onClose }: { target: OpenTransaction; onClose: () => void }) {
  const text = useText();
  const url = path("hanging-transactions", target.topic, `${target.partition}`, target.startOffset);
  const changes: Change[] = [{ method: "DELETE", path: url }];
  return (
    <ChangeDialog
      title={text.confirm}
      description={text.effect}
      changes={changes}
      plan={usePlan<HangingAborted>(changes)}
      action={text.abort}
      isDangerous
      onClose={onClose}
      onDone={() => {
        showToast(text.done);
        onClose();
      }}
    >
      {([{ transaction }]) => <Position {...transaction} />}
    </ChangeDialog>
  );
}

function Results({ onAbort }: { onAbort: (target: OpenTransaction) => void }) {
  const text = useText();
  const canAbort = useHasRole("admin");
  const { data, error } = useUncached<HangingTransactions>("hanging-transactions");
  if (error) return <ErrorNotice error={error} />;
  if (!data) return <p role="status">{text.checking}</p>;
  const found = [...data.hanging, ...data.unknown];
  const unchecked = data.unchecked.map(({ topic, error }) => `${topic} (${error})`).join(", ");
  return (
    <>
      {found.map((each, i) => (
        <Callout
          key={i}
          kind={each.reason ? "warn" : "bad"}
          action={canAbort && !each.reason && (
            <Button small onClick={() => onAbort(each)}>{text.abort}</Button>
          )}
        >
          <Position {...each} />
          {each.reason !== "live" && each.reason !== "mirrored" && each.reason && text[each.reason]}
        </Callout>
      ))}
      {unchecked && <Callout>{text.unchecked + unchecked}</Callout>}
      {!unchecked && found.length === 0 && <p role="status">{text.none}</p>}
    </>
  );
}

export function FindHanging() {
  const text = useText();
  const [target, setTarget] = useState<OpenTransaction | null>(null);
  // The URL holds the dialog, so that a health issue can link to it.
  const isOpen = useRoute().query.has("hanging");
  const close = () => changeQuery({ hanging: null });
  const footer = <Button onClick={close}>{text.close}</Button>;
  return (
    <>
      <Button onClick={() => changeQuery({ hanging: true })}>{text.find}</Button>
      {target
        ? <Abort target={target} onClose={() => setTarget(null)} />
        : isOpen && (
          <Dialog title={text.title} description={text.description} onClose={close} footer={footer}>
            <Results onAbort={setTarget} />
          </Dialog>
        )}
    </>
  );
}
