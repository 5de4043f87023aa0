import { useState } from "react";
import type { Notice } from "../../../api/common.ts";
import type { CancelReassignments, ReassignmentsCanceled } from "../../../api/reassignments.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { count } from "../../format.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { showToast } from "../../ui/toast.tsx";
import { failureIn, PartialFailure } from "./partial_failure.tsx";
import { partitionName } from "./partitions.tsx";

const useText = texts({
  all: "Cancel all reassignments?",
  one: (name: string) => `Cancel the reassignment of ${name}?`,
  description:
    "Partial copies are deleted. Partitions that have finished moving stay where they are.",
  action: "Revert replicas",
  preview: (n: number) => `Reverts ${pluralize(n, "partition")} to the original replicas.`,
  finished: "No reassignment is left to cancel.",
  done: (n: number) => `${pluralize(n, "reassignment")} canceled.`,
}, {
  all: "取消全部分区重分配？",
  one: (name: string) => `取消 ${name} 的重分配？`,
  description: "未复制完的副本会被删除，已完成迁移的分区保持不变。",
  action: "恢复原副本",
  preview: (n: number) => `${count(n)} 个分区将恢复为原来的副本。`,
  finished: "没有可取消的重分配。",
  done: (n: number) => `已取消 ${count(n)} 个重分配。`,
});

interface CancelProps {
  /** If undefined, all reassignments are canceled. */
  readonly only?: NonNullable<CancelReassignments["partitions"]>[number];
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function Cancel({ only, onClose, onDone }: CancelProps) {
  const text = useText();
  const body = { partitions: only && [{ topic: only.topic, partition: only.partition }] };
  const changes: Change[] = [{ method: "POST", path: "reassignments/cancel", body }];
  const plan = usePlan<ReassignmentsCanceled>(changes);
  const [failure, setFailure] = useState<Notice | null>(null);
  if (failure !== null) return <PartialFailure failure={failure} onClose={onDone} />;
  return (
    <ChangeDialog
      title={only === undefined ? text.all : text.one(partitionName(only))}
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.action}
      isDangerous
      canApply={([{ canceled }]) => canceled > 0}
      onClose={onClose}
      onDone={([{ canceled, warnings }]) => {
        const failed = failureIn(warnings);
        if (failed !== null) return setFailure(failed);
        showToast(text.done(canceled));
        onDone();
      }}
    >
      {([{ canceled }]) => <p>{canceled === 0 ? text.finished : text.preview(canceled)}</p>}
    </ChangeDialog>
  );
}
