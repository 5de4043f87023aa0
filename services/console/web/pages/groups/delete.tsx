import type { GroupDeleted } from "../../../api/groups.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { counted, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { say } from "../../ui/said.tsx";

const useText = texts({
  title: (id: string) => `Delete ${id}?`,
  about: "Consumers that come back begin as new ones do.",
  delete: "Delete",
  plan: (n: number) => `Forgets the offsets of ${counted(n, "partition")}.`,
  done: (id: string) => `${id} is deleted.`,
}, {
  title: (id: string) => `删除 ${id}？`,
  about: "之后重新加入的消费者会像新消费者一样开始读取。",
  delete: "删除",
  plan: (n: number) => `将清除 ${n} 个分区的位移。`,
  done: (id: string) => `${id} 已删除。`,
});

interface DeleteGroupProps {
  readonly id: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function DeleteGroup({ id, onClose, onDone }: DeleteGroupProps) {
  const text = useText();
  const changes: Change[] = [{ method: "DELETE", path: path("groups", id) }];
  const plan = usePlan<GroupDeleted>(changes);
  return (
    <ChangeDialog
      title={text.title(id)}
      about={text.about}
      changes={changes}
      plan={plan}
      action={text.delete}
      isDangerous
      onClose={onClose}
      onDone={() => {
        say(text.done(id));
        onDone();
      }}
    >
      {([{ partitions }]) => <p>{text.plan(partitions.length)}</p>}
    </ChangeDialog>
  );
}
