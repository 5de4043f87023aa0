/** The input for a config's value: a dropdown if its values are known, and otherwise a text field. */
import type { Config } from "../../../api/configs.ts";
import { useInputNote } from "../../ui/config_value.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { plainChoices } from "../../ui/select.tsx";

export const CLEANUP_POLICIES = ["delete", "compact", "compact,delete"] as const;

function choicesOf({ name, type, validValues }: Config): readonly string[] | null {
  if (type === "BOOLEAN") return ["true", "false"];
  if (name.endsWith("cleanup.policy")) return CLEANUP_POLICIES;
  return type === "LIST" ? null : validValues;
}

interface ValueFieldProps {
  readonly label: string;
  readonly config: Config;
  readonly input: string;
  readonly onChange: (input: string) => void;
}

export function ValueField({ label, config, input, onChange }: ValueFieldProps) {
  const noteOf = useInputNote();
  const choices = choicesOf(config);
  if (choices !== null) {
    return (
      <SelectField
        label={label}
        value={input}
        choices={plainChoices(choices)}
        onChange={onChange}
      />
    );
  }
  const { hint, error } = noteOf(config.name, input);
  const example = noteOf(config.name, "").hint;
  return (
    <TextField
      label={label}
      hint={hint !== example
        ? (
          <>
            <div>{hint}</div>
            {example}
          </>
        )
        : hint}
      error={error}
      className="input mono"
      type={config.isSensitive ? "password" : "text"}
      value={input}
      onChange={onChange}
      onFocus={(event) => example !== undefined && event.currentTarget.select()}
      autoFocus
    />
  );
}
