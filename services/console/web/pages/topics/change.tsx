/** Settings of several topics at once. */
import { useState } from "react";
import type { TopicChanged } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { counted, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { ChangesTable } from "../../ui/changes_table.tsx";
import { say } from "../../ui/said.tsx";
import { type ConfigRow, ConfigRows, configValues } from "./config_rows.tsx";
import type { TopicsDialogProps } from "./delete.tsx";

const useText = texts({
  title: (n: number) => `Change settings of ${counted(n, "topic")}`,
  change: "Change",
  done: (n: number) => `${counted(n, "topic")} changed.`,
}, {
  title: (n: number) => `修改 ${n} 个主题的设置`,
  change: "修改",
  done: (n: number) => `已修改 ${n} 个主题。`,
});

export function ChangeTopics({ names, onClose, onDone }: TopicsDialogProps) {
  const text = useText();
  const [rows, setRows] = useState<readonly ConfigRow[]>([{ name: "", value: "" }]);
  const configs = configValues(rows);
  const changes = configs === undefined ? null : names.map((name): Change => ({
    method: "PATCH",
    path: path("topics", name),
    body: { configs },
  }));
  const plan = usePlan<TopicChanged>(changes);
  return (
    <ChangeDialog
      title={text.title(names.length)}
      isWide
      changes={changes}
      plan={plan}
      action={text.change}
      canApply={(topics) => topics.some(({ configs }) => configs.length > 0)}
      form={<ConfigRows rows={rows} onChange={setRows} />}
      onClose={onClose}
      onDone={(topics) => {
        say(text.done(topics.length));
        onDone();
      }}
    >
      {(topics) => (
        <div className="scrolls stack-small">
          {topics.map(({ name, configs }) => (
            <div key={name}>
              <strong>{name}</strong>
              <ChangesTable changes={configs} />
            </div>
          ))}
        </div>
      )}
    </ChangeDialog>
  );
}
