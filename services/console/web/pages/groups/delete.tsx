import type { GroupDeleted } from "../../../api/groups.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  title: (id: string) => `Delete consumer group ${id}?`,
  description: "Consumers that rejoin will start according to their auto.offset.reset.",
  shareDescription: "Consumers that rejoin will start according to share.auto.offset.reset.",
  sharePreview: (n: number) =>
    `Deletes the start offsets and delivery state of ${pluralize(n, "partition")}.`,
  delete: "Delete",
  preview: (n: number) => `Deletes the committed offsets of ${pluralize(n, "partition")}.`,
  done: (id: string) => `Consumer group ${id} deleted.`,
}, {
  title: (id: string) => `删除消费组 ${id}？`,
  description: "重新加入的消费者将按 auto.offset.reset 确定起始位置。",
  shareDescription: "重新加入的消费者将按 share.auto.offset.reset 确定起始位置。",
  sharePreview: (n: number) => `将删除 ${n} 个分区的起始位移和投递状态。`,
  delete: "删除",
  preview: (n: number) => `将删除 ${n} 个分区的已提交位移。`,
  done: (id: string) => `消费组 ${id} 已删除。`,
});

interface DeleteGroupProps {
  readonly id: string;
  readonly isShare: boolean;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function DeleteGroup({ id, isShare, onClose, onDone }: DeleteGroupProps) {
  const text = useText();
  const changes: Change[] = [{ method: "DELETE", path: path("groups", id) }];
  const plan = usePlan<GroupDeleted>(changes);
  return (
    <ChangeDialog
      title={text.title(id)}
      description={isShare ? text.shareDescription : text.description}
      changes={changes}
      plan={plan}
      action={text.delete}
      isDangerous
      onClose={onClose}
      onDone={() => {
        showToast(text.done(id));
        onDone();
      }}
    >
      {([{ partitions }]) => (
        <p>{(isShare ? text.sharePreview : text.preview)(partitions.length)}</p>
      )}
    </ChangeDialog>
  );
}
