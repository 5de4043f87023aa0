import { useState } from "react";
import type { TopicChanged, TopicDetails } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { say } from "../../ui/said.tsx";

const useText = texts({
  title: (name: string) => `Add partitions to ${name}`,
  about:
    "They cannot be taken away again. Keys may go to other partitions from then on, so messages " +
    "of one key are in order only from the change on.",
  partitions: "Partitions then",
  add: "Add",
  plan: (before: number, after: number) => `From ${before} to ${after}.`,
  done: (name: string, n: number) => `${name} has ${n} partitions.`,
}, {
  title: (name: string) => `为 ${name} 增加分区`,
  about: "分区只能增加，不能减少。之后同一个键可能写入其他分区，因此同键消息仅从此时起保持有序。",
  partitions: "增加后的分区数",
  add: "增加",
  plan: (before: number, after: number) => `从 ${before} 个增加到 ${after} 个。`,
  done: (name: string, n: number) => `${name} 现有 ${n} 个分区。`,
});

interface AddPartitionsProps {
  readonly topic: TopicDetails;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function AddPartitions({ topic, onClose, onDone }: AddPartitionsProps) {
  const text = useText();
  const { name, partitions: before } = topic;
  const [written, setWritten] = useState(String(before + 1));
  const changes: Change[] | null = /^\d+$/.test(written)
    ? [{ method: "PATCH", path: path("topics", name), body: { partitions: Number(written) } }]
    : null;
  const plan = usePlan<TopicChanged>(changes);
  return (
    <ChangeDialog
      title={text.title(name)}
      about={text.about}
      changes={changes}
      plan={plan}
      action={text.add}
      canApply={([{ partitions }]) => partitions.after > partitions.before}
      form={
        <TextField
          label={text.partitions}
          value={written}
          onChange={setWritten}
          inputMode="numeric"
          autoFocus
        />
      }
      onClose={onClose}
      onDone={([{ partitions }]) => {
        say(text.done(name, partitions.after));
        onDone();
      }}
    >
      {([{ partitions }]) => <p>{text.plan(partitions.before, partitions.after)}</p>}
    </ChangeDialog>
  );
}
