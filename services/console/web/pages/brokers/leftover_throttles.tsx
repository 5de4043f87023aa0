/** Replication throttles that another tool set for a reassignment and did not remove. */
import { useState } from "react";
import type {
  ReplicationThrottles,
  ReplicationThrottlesRemoved,
} from "../../../api/reassignments.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { useHasRole } from "../../data/me.ts";
import { useResource } from "../../data/resource.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { Callout } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  notice: "Replication throttles are set, but no reassignment is in progress. They can slow down " +
    "replicas that are catching up.",
  open: "Remove…",
  title: "Remove all replication throttles?",
  action: "Remove throttles",
  preview: (brokers: number, topics: number) =>
    `Removes the throttles from ${pluralize(brokers, "broker config")} and ${
      pluralize(topics, "topic")
    }.`,
  done: "Replication throttles removed.",
}, {
  notice: "已设置复制限速，但没有进行中的分区重分配。这可能拖慢正在追赶的副本。",
  open: "移除…",
  title: "移除全部复制限速？",
  action: "移除限速",
  preview: (brokers: number, topics: number) =>
    `将移除 ${brokers} 项 Broker 配置和 ${topics} 个主题的限速。`,
  done: "复制限速已移除。",
});

const PATH = "replication-throttles";
const CHANGES: readonly Change[] = [{ method: "DELETE", path: PATH }];

function Remove({ onClose, onDone }: Record<"onClose" | "onDone", () => void>) {
  const text = useText();
  const plan = usePlan<ReplicationThrottlesRemoved>(CHANGES);
  return (
    <ChangeDialog
      title={text.title}
      changes={CHANGES}
      plan={plan}
      action={text.action}
      onClose={onClose}
      onDone={() => {
        showToast(text.done);
        onDone();
      }}
    >
      {([{ brokers, topics }]) => <p>{text.preview(brokers.length, topics.length)}</p>}
    </ChangeDialog>
  );
}

export function LeftoverThrottles() {
  const text = useText();
  const isAdmin = useHasRole("admin");
  const [isOpen, setOpen] = useState(false);
  // This reads the configs of many topics, so it is not polled.
  const { data, reload } = useResource<ReplicationThrottles>(PATH);
  if (!data?.isLeftover) return null;
  return (
    <Callout action={isAdmin && <Button small onClick={() => setOpen(true)}>{text.open}</Button>}>
      {text.notice}
      {isOpen && (
        <Remove
          onClose={() => setOpen(false)}
          onDone={() => {
            setOpen(false);
            reload();
          }}
        />
      )}
    </Callout>
  );
}
