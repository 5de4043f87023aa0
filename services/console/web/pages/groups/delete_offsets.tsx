/** Deletes a group's offsets for a topic that it no longer consumes. */
import type { GroupDeleted } from "../../../api/groups.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path, withQuery } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  title: (topic: string) => `Delete the offsets for ${topic}?`,
  description: "Consumers that subscribe again will start according to their auto.offset.reset.",
  delete: "Delete",
  preview: (n: number) => `Deletes the committed offsets of ${pluralize(n, "partition")}.`,
  done: (topic: string) => `Offsets for ${topic} deleted.`,
}, {
  title: (topic: string) => `删除 ${topic} 的位移？`,
  description: "再次订阅的消费者将按 auto.offset.reset 确定起始位置。",
  delete: "删除",
  preview: (n: number) => `将删除 ${n} 个分区的已提交位移。`,
  done: (topic: string) => `${topic} 的位移已删除。`,
});

interface DeleteOffsetsProps {
  readonly id: string;
  readonly topic: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function DeleteOffsets({ id, topic, onClose, onDone }: DeleteOffsetsProps) {
  const text = useText();
  const url = withQuery(path("groups", id, "offsets"), { topic });
  const changes: Change[] = [{ method: "DELETE", path: url }];
  const plan = usePlan<GroupDeleted>(changes);
  return (
    <ChangeDialog
      title={text.title(topic)}
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.delete}
      isDangerous
      onClose={onClose}
      onDone={() => {
        showToast(text.done(topic));
        onDone();
      }}
    >
      {([{ partitions }]) => <p>{text.preview(partitions.length)}</p>}
    </ChangeDialog>
  );
}
