import type { TopicDeleted } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { showToast } from "../../ui/toast.tsx";
import { DeletionPreview, isInUse } from "./deletion_preview.tsx";

const useText = texts({
  title: (names: readonly string[]) =>
    names.length === 1
      ? `Delete topic ${names[0]}?`
      : `Delete ${pluralize(names.length, "topic")}?`,
  description:
    "This cannot be undone. If auto-creation is enabled, a producer can recreate an empty " +
    "topic with the same name.",
  delete: "Delete",
  confirmation: (n: number) => `delete ${n} topics`,
  done: (names: readonly string[]) =>
    names.length === 1 ? `Topic ${names[0]} deleted.` : `${names.length} topics deleted.`,
}, {
  title: (names: readonly string[]) =>
    names.length === 1 ? `删除主题 ${names[0]}？` : `删除 ${names.length} 个主题？`,
  description: "此操作无法撤销。如果启用了自动创建主题，生产者可能会重新创建同名的空主题。",
  delete: "删除",
  confirmation: (n: number) => `删除 ${n} 个主题`,
  done: (names: readonly string[]) =>
    names.length === 1 ? `主题 ${names[0]} 已删除。` : `已删除 ${names.length} 个主题。`,
});

export interface TopicsDialogProps {
  readonly names: readonly string[];
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function isInternal({ warnings }: Pick<TopicDeleted, "warnings">): boolean {
  return warnings.some(({ code }) => code === "internalTopic");
}

export function DeleteTopics({ names, onClose, onDone }: TopicsDialogProps) {
  const text = useText();
  const changes = names.map((name): Change => ({ method: "DELETE", path: path("topics", name) }));
  const plan = usePlan<TopicDeleted>(changes);
  const inUse = names.filter((_, i) => {
    const topic = plan.outcomes?.[i].response;
    return topic != null && (isInUse(topic.usedBy) || isInternal(topic));
  });
  return (
    <ChangeDialog
      title={text.title(names)}
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.delete}
      isDangerous
      confirmation={inUse.length > 1 ? text.confirmation(names.length) : inUse.at(0)}
      onClose={onClose}
      onDone={() => {
        showToast(text.done(names));
        onDone();
      }}
    >
      {(topics) => <DeletionPreview topics={topics} />}
    </ChangeDialog>
  );
}
