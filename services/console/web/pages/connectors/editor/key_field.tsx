/** The form field of one config key, with its description and its validation problems. */
import { type ClipboardEvent, useId, useState } from "react";
import type { ConnectorKey, KeyProblem } from "../../../../api/connectors.ts";
import { texts } from "../../../text.ts";
import { plainChoices, Select } from "../../../ui/select.tsx";
import { WithCode } from "../parts.tsx";

const useText = texts({
  required: "required",
  notSet: "Not set",
  default: (value: string) => `Default: ${value}`,
  warning: "Warning: ",
}, {
  required: "必填",
  notSet: "未设置",
  default: (value: string) => `默认：${value}`,
  warning: "警告：",
});

interface KeyFieldProps {
  readonly name: string;
  /** Undefined if no plugin is known to declare the key. */
  readonly definition: ConnectorKey | undefined;
  readonly value: string;
  readonly isHidden: boolean;
  readonly problems: readonly KeyProblem[];
  readonly onChange: (value: string) => void;
}

export function ProblemText({ problem: { severity, message } }: { readonly problem: KeyProblem }) {
  const text = useText();
  const isError = severity === "error";
  return <span className={isError ? "bad" : "warn"}>{!isError && text.warning}{message}</span>;
}

function Control({ id, ...props }: KeyFieldProps & { readonly id: string }) {
  const { name, definition, value, isHidden, problems, onChange } = props;
  const text = useText();
  const [isPasted, setPasted] = useState(false);
  const [wasMultiline] = useState(value.includes("\n"));
  const placeholder = definition?.default ? text.default(definition.default) : undefined;
  if (definition !== undefined && definition.choices.length > 0) {
    const values = new Set([...definition.choices, ...value === "" ? [] : [value]]);
    const unset = { value: "", label: <span className="muted">{placeholder ?? text.notSet}</span> };
    const choices = [unset, ...plainChoices([...values])];
    return <Select {...{ id, value, choices, onChange }} label={name} hidesLabel />;
  }
  const shared = {
    id,
    value,
    placeholder,
    className: "input",
    spellCheck: false,
    autoCapitalize: "off",
    "aria-describedby": `${id}-note`,
    "aria-required": definition?.isRequired,
    "aria-invalid": problems.some(({ severity }) => severity === "error"),
    onChange: (event: { target: { value: string } }) => onChange(event.target.value),
  };
  if (isPasted || wasMultiline) {
    return (
      <textarea {...shared} rows={4} autoFocus={isPasted} data-hidden={isHidden || undefined} />
    );
  }
  // A single-line field would remove the line breaks of a certificate or a private key.
  const onPaste = (event: ClipboardEvent) => {
    const pasted = event.clipboardData.getData("text/plain");
    if (!pasted.trim().includes("\n")) return;
    event.preventDefault();
    setPasted(true);
    onChange(pasted);
  };
  return (
    <input
      {...shared}
      type={isHidden ? "password" : "text"}
      // The browser must not fill in the console's own password.
      autoComplete={isHidden ? "new-password" : "off"}
      onPaste={onPaste}
    />
  );
}

export function KeyField(props: KeyFieldProps) {
  const { name, definition, problems } = props;
  const text = useText();
  const id = useId();
  return (
    <div className="field" data-key={name}>
      <div>
        <label className="field-label" htmlFor={id}>{name}</label>
        {definition?.isRequired && <span className="tag aside">{text.required}</span>}
      </div>
      <Control {...props} id={id} />
      <div id={`${id}-note`} className="field-hint key-notes">
        {problems.map((problem) => <ProblemText key={problem.message} problem={problem} />)}
        {definition && (
          <span>
            <WithCode text={definition.description} />
          </span>
        )}
      </div>
    </div>
  );
}
