import { useState } from "react";
import type { TopicChanged, TopicDetails } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  title: (name: string) => `Add partitions to ${name}`,
  description:
    "The partition count cannot be reduced later. Keys may map to different partitions, so " +
    "per-key ordering is not guaranteed across the change.",
  partitions: "New partition count",
  add: "Add",
  preview: (before: number, after: number) =>
    `Increases the partition count from ${before} to ${after}.`,
  done: (name: string, n: number) => `Topic ${name} now has ${n} partitions.`,
}, {
  title: (name: string) => `为 ${name} 增加分区`,
  description:
    "分区只能增加，不能减少。同一个键可能映射到其他分区，因此变更前后的同键消息不保证有序。",
  partitions: "新的分区数",
  add: "增加",
  preview: (before: number, after: number) => `分区数将从 ${before} 增加到 ${after}。`,
  done: (name: string, n: number) => `主题 ${name} 现有 ${n} 个分区。`,
});

interface AddPartitionsProps {
  readonly topic: TopicDetails;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function AddPartitions({ topic, onClose, onDone }: AddPartitionsProps) {
  const text = useText();
  const { name, partitions: before } = topic;
  const [input, setInput] = useState(String(before + 1));
  const changes: Change[] | null = /^\d+$/.test(input)
    ? [{ method: "PATCH", path: path("topics", name), body: { partitions: Number(input) } }]
    : null;
  const plan = usePlan<TopicChanged>(changes);
  return (
    <ChangeDialog
      title={text.title(name)}
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.add}
      canApply={([{ partitions }]) => partitions.after > partitions.before}
      form={
        <TextField
          label={text.partitions}
          value={input}
          onChange={setInput}
          inputMode="numeric"
          autoFocus
        />
      }
      onClose={onClose}
      onDone={([{ partitions }]) => {
        showToast(text.done(name, partitions.after));
        onDone();
      }}
    >
      {([{ partitions }]) => <p>{text.preview(partitions.before, partitions.after)}</p>}
    </ChangeDialog>
  );
}
