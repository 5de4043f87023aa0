/** Edits the configs of several topics in one step. */
import { useState } from "react";
import type { TopicChanged } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { ChangesTable } from "../../ui/changes_table.tsx";
import { showToast } from "../../ui/toast.tsx";
import { DataLossPreview, deletesData } from "../configs/data_loss.tsx";
import { type ConfigRow, ConfigRows, configValues } from "./config_rows.tsx";
import type { TopicsDialogProps } from "./delete.tsx";

const useText = texts({
  title: (n: number) => `Edit configuration of ${pluralize(n, "topic")}`,
  save: "Save",
  done: (n: number) => `${pluralize(n, "topic")} updated.`,
}, {
  title: (n: number) => `编辑 ${n} 个主题的配置`,
  save: "保存",
  done: (n: number) => `已更新 ${n} 个主题。`,
});

export function EditTopicConfigs({ names, onClose, onDone }: TopicsDialogProps) {
  const text = useText();
  const [rows, setRows] = useState<readonly ConfigRow[]>([{ name: "", value: "" }]);
  const configs = configValues(rows);
  const changes = configs === null || Object.keys(configs).length === 0
    ? null
    : names.map((name): Change => ({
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
      action={text.save}
      canApply={(topics) => topics.some(({ configs }) => configs.length > 0)}
      isDangerous={deletesData(plan.outcomes?.map(({ response }) => response) ?? [])}
      form={<ConfigRows rows={rows} onChange={setRows} />}
      onClose={onClose}
      onDone={(topics) => {
        showToast(text.done(topics.length));
        onDone();
      }}
    >
      {(topics) => (
        <>
          <DataLossPreview plans={topics} />
          <div className="scrollable stack-small topic-plans" tabIndex={0}>
            {topics.map(({ name, configs }) => (
              <div key={name}>
                <strong>{name}</strong>
                <ChangesTable changes={configs} />
              </div>
            ))}
          </div>
        </>
      )}
    </ChangeDialog>
  );
}
