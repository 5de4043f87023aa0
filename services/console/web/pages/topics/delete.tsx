import type { TopicDeleted } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { bytes } from "../../format.ts";
import { counted, texts } from "../../text.ts";
import { useTotal } from "../../text/unavailable.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { say } from "../../ui/said.tsx";
import { UsedBy } from "./use.tsx";

const useText = texts({
  title: (names: readonly string[]) =>
    names.length === 1 ? `Delete ${names[0]}?` : `Delete ${counted(names.length, "topic")}?`,
  about:
    "There is no way back. Producers that may create topics make it again, without its records.",
  delete: "Delete",
  records: (records: string, size: string) => `${counted(records, "record")}, ${size}`,
  done: (names: readonly string[]) =>
    names.length === 1 ? `${names[0]} is deleted.` : `${names.length} topics are deleted.`,
}, {
  title: (names: readonly string[]) =>
    names.length === 1 ? `删除 ${names[0]}？` : `删除 ${names.length} 个主题？`,
  about: "删除后无法恢复。允许自动创建主题的生产者会重新创建它，但其中的记录不会恢复。",
  delete: "删除",
  records: (records: string, size: string) => `${records} 条记录，${size}`,
  done: (names: readonly string[]) =>
    names.length === 1 ? `${names[0]} 已删除。` : `已删除 ${names.length} 个主题。`,
});

export interface TopicsDialogProps {
  readonly names: readonly string[];
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function DeleteTopics({ names, onClose, onDone }: TopicsDialogProps) {
  const text = useText();
  const total = useTotal();
  const changes = names.map((name): Change => ({ method: "DELETE", path: path("topics", name) }));
  const plan = usePlan<TopicDeleted>(changes);
  return (
    <ChangeDialog
      title={text.title(names)}
      about={text.about}
      changes={changes}
      plan={plan}
      action={text.delete}
      isDangerous
      onClose={onClose}
      onDone={() => {
        say(text.done(names));
        onDone();
      }}
    >
      {(topics) => (
        <ul className="rows scrolls">
          {topics.map(({ name, records, unavailablePartitions, bytes: size, usedBy }) => (
            <li key={name} className="told">
              <div>
                <strong>{name}</strong>{" "}
                <span className="muted number">
                  {text.records(
                    total(records, unavailablePartitions),
                    size === null ? "–" : bytes(size),
                  )}
                </span>
              </div>
              <UsedBy use={usedBy} />
            </li>
          ))}
        </ul>
      )}
    </ChangeDialog>
  );
}
