import type { TopicEmptied } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { count } from "../../format.ts";
import { counted, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { say } from "../../ui/said.tsx";
import type { TopicsDialogProps } from "./delete.tsx";
import { UsedBy } from "./use.tsx";

const useText = texts({
  title: (names: readonly string[]) =>
    names.length === 1 ? `Empty ${names[0]}?` : `Empty ${counted(names.length, "topic")}?`,
  about: "The records go for good. The topic, its settings and its offsets stay.",
  empty: "Empty",
  records: (n: string) => counted(n, "record goes", "records go"),
  done: (names: readonly string[]) =>
    names.length === 1 ? `${names[0]} is empty.` : `${names.length} topics are empty.`,
}, {
  title: (names: readonly string[]) =>
    names.length === 1 ? `清空 ${names[0]}？` : `清空 ${names.length} 个主题？`,
  about: "记录将被永久删除。主题、设置和位移保留。",
  empty: "清空",
  records: (n: string) => `删除 ${n} 条记录`,
  done: (names: readonly string[]) =>
    names.length === 1 ? `${names[0]} 已清空。` : `已清空 ${names.length} 个主题。`,
});

export function EmptyTopics({ names, onClose, onDone }: TopicsDialogProps) {
  const text = useText();
  const changes = names.map((name): Change => ({
    method: "DELETE",
    path: path("topics", name, "records"),
  }));
  const plan = usePlan<TopicEmptied>(changes);
  return (
    <ChangeDialog
      title={text.title(names)}
      about={text.about}
      changes={changes}
      plan={plan}
      action={text.empty}
      isDangerous
      onClose={onClose}
      onDone={() => {
        say(text.done(names));
        onDone();
      }}
    >
      {(topics) => (
        <ul className="rows scrolls">
          {topics.map(({ name, records, usedBy }) => (
            <li key={name} className="told">
              <div>
                <strong>{name}</strong>{" "}
                <span className="muted number">{text.records(count(records))}</span>
              </div>
              <UsedBy use={usedBy} />
            </li>
          ))}
        </ul>
      )}
    </ChangeDialog>
  );
}
