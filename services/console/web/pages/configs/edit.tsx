import { useState } from "react";
import type { Config, ConfigKind, ConfigPlan } from "../../../api/configs.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { ChangesTable } from "../../ui/changes_table.tsx";
import { Checkbox, SelectField, TextField } from "../../ui/field.tsx";
import { showToast } from "../../ui/toast.tsx";
import { plainChoices } from "../../ui/select.tsx";
import { formatConfigValue } from "./format_value.ts";

const useText = texts({
  value: "Value",
  inherit: (value: string) => `Reset to default: ${value}`,
  none: "none",
  save: "Save",
  done: (name: string) => `${name} updated.`,
}, {
  value: "值",
  inherit: (value: string) => `恢复默认值：${value}`,
  none: "无",
  save: "保存",
  done: (name: string) => `${name} 已更新。`,
});

interface EditConfigProps {
  readonly kind: ConfigKind;
  readonly entity: string;
  readonly config: Config;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function EditConfig({ kind, entity, config, onClose, onDone }: EditConfigProps) {
  const text = useText();
  const { name, inherited, documentation, isSet, isSensitive, type } = config;
  const [value, setValue] = useState(config.value ?? "");
  const [inherits, setInherits] = useState(false);
  const isSame = !inherits && value === (config.value ?? "") && isSet;
  const changes: Change[] | null = isSame ? null : [{
    method: "PATCH",
    path: path("configs", kind, entity),
    body: { configs: { [name]: inherits ? null : value } },
  }];
  const plan = usePlan<ConfigPlan>(changes);
  return (
    <ChangeDialog
      title={<code>{name}</code>}
      description={documentation}
      changes={changes}
      plan={plan}
      action={text.save}
      canApply={([{ changes }]) => changes.length > 0}
      form={
        <>
          {type === "BOOLEAN"
            ? (
              <SelectField
                label={text.value}
                value={value === "true" ? "true" : "false"}
                choices={plainChoices(["true", "false"])}
                onChange={(value) => {
                  setValue(value);
                  setInherits(false);
                }}
              />
            )
            : (
              <TextField
                label={text.value}
                hint={formatConfigValue(name, value)}
                className="input mono"
                type={isSensitive ? "password" : "text"}
                value={inherits ? "" : value}
                disabled={inherits}
                onChange={setValue}
                autoFocus
              />
            )}
          {isSet && (
            <Checkbox
              label={text.inherit(inherited?.value ?? text.none)}
              checked={inherits}
              onChange={setInherits}
            />
          )}
        </>
      }
      onClose={onClose}
      onDone={() => {
        showToast(text.done(name));
        onDone();
      }}
    >
      {([{ changes }]) => <ChangesTable changes={changes} />}
    </ChangeDialog>
  );
}
