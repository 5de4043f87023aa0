/** Changes a subject's compatibility level. */
import { useState } from "react";
import type { CompatibilityLevel, CompatibilitySet, SubjectDetails } from "../../../api/schemas.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { refreshSchemas } from "../../data/schemas.ts";
import { texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { SelectField } from "../../ui/field.tsx";
import { plainChoices } from "../../ui/select.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  title: (subject: string) => `Change the compatibility of ${subject}`,
  description: "The level applies to new versions. Existing versions are not checked again.",
  level: "Compatibility level",
  inherit: (level: string) => `Inherit (${level})`,
  save: "Save",
  done: "Compatibility level updated.",
  BACKWARD:
    "A new version must be able to read data of the previous version. Upgrade consumers first.",
  BACKWARD_TRANSITIVE:
    "A new version must be able to read data of all earlier versions. Upgrade consumers first.",
  FORWARD:
    "The previous version must be able to read data of a new version. Upgrade producers first.",
  FORWARD_TRANSITIVE:
    "All earlier versions must be able to read data of a new version. Upgrade producers first.",
  FULL: "A new version and the previous version must be able to read each other's data.",
  FULL_TRANSITIVE: "A new version and all earlier versions must be able to read each other's data.",
  NONE: "Any schema is accepted, even if it breaks existing consumers.",
}, {
  title: (subject: string) => `修改 ${subject} 的兼容性`,
  description: "兼容性级别只对新版本生效，不会重新检查已有版本。",
  level: "兼容性级别",
  inherit: (level: string) => `继承（${level}）`,
  save: "保存",
  done: "兼容性级别已更新。",
  BACKWARD: "新版本必须能读取上一个版本的数据。请先升级消费者。",
  BACKWARD_TRANSITIVE: "新版本必须能读取所有旧版本的数据。请先升级消费者。",
  FORWARD: "上一个版本必须能读取新版本的数据。请先升级生产者。",
  FORWARD_TRANSITIVE: "所有旧版本都必须能读取新版本的数据。请先升级生产者。",
  FULL: "新版本和上一个版本必须能互相读取对方的数据。",
  FULL_TRANSITIVE: "新版本和所有旧版本必须能互相读取对方的数据。",
  NONE: "接受任何 Schema，即使它会导致现有消费者出错。",
});

const LEVELS: readonly CompatibilityLevel[] = [
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
  "NONE",
];

interface ChangeCompatibilityProps {
  readonly subject: SubjectDetails;
  readonly onClose: () => void;
}

export function ChangeCompatibility({ subject, onClose }: ChangeCompatibilityProps) {
  const text = useText();
  const current = subject.isCompatibilityInherited ? "" : subject.compatibility;
  const [level, setLevel] = useState<CompatibilityLevel | "">(current);
  const changes: Change[] = [{
    method: "PUT",
    path: path("subjects", subject.subject, "compatibility"),
    body: { level: level || null },
  }];
  const plan = usePlan<CompatibilitySet>(changes);
  const inherit = { value: "", label: text.inherit(subject.inheritedCompatibility) } as const;
  return (
    <ChangeDialog
      title={text.title(subject.subject)}
      description={text.description}
      changes={changes}
      plan={plan}
      action={text.save}
      canApply={() => level !== current}
      onClose={onClose}
      onDone={() => {
        showToast(text.done);
        void refreshSchemas();
        onClose();
      }}
      form={
        <SelectField<CompatibilityLevel | "">
          label={text.level}
          value={level}
          choices={[inherit, ...plainChoices(LEVELS)]}
          onChange={setLevel}
        />
      }
    >
      {([{ before, after }]) => (
        <>
          <p>{before === after ? after : `${before} → ${after}`}</p>
          <p className="muted">{text[after]}</p>
        </>
      )}
    </ChangeDialog>
  );
}
