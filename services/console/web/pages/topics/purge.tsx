import type { TopicEmptied } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { showToast } from "../../ui/toast.tsx";
import { isInternal, type TopicsDialogProps } from "./delete.tsx";
import { DeletionPreview } from "./deletion_preview.tsx";

const useText = texts({
  title: (names: readonly string[]) =>
    names.length === 1 ? `Purge topic ${names[0]}?` : `Purge ${pluralize(names.length, "topic")}?`,
  description:
    "This deletes all records and cannot be undone. The topic, its configuration and its " +
    "offsets are kept.",
  purge: "Purge",
  done: (names: readonly string[]) =>
    names.length === 1 ? `Topic ${names[0]} purged.` : `${names.length} topics purged.`,
}, {
  title: (names: readonly string[]) =>
    names.length === 1 ? `清空主题 ${names[0]}？` : `清空 ${names.length} 个主题？`,
  description: "将删除全部消息，且无法撤销。主题及其配置和位移会保留。",
  purge: "清空",
  done: (names: readonly string[]) =>
    names.length === 1 ? `主题 ${names[0]} 已清空。` : `已清空 ${names.length} 个主题。`,
});

export function PurgeTopics({ names, onClose, onDone }: TopicsDialogProps) {
  const text = useText();
  const changes = names.map((name): Change => ({
    method: "DELETE",
    path: path("topics", name, "records"),
  }));
  const plan = usePlan<TopicEmptied>(changes);
  const internal = names.find((_, i) => {
    const topic = plan.outcomes?.[i].response;
    return topic != null && isInternal(topic);
  });
  return (
    <ChangeDialog
      title={text.title(names)}
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.purge}
      isDangerous
      confirmation={internal}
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
