import { type ComponentProps, type ReactNode, useEffect, useId, useState } from "react";
import { texts } from "../text.ts";
import { Icon } from "./icon.tsx";
import { Select, type SelectProps } from "./select.tsx";

const useText = texts({ filter: "Filter" }, { filter: "筛选" });

interface FieldProps {
  readonly label: ReactNode;
  readonly hint?: ReactNode;
  readonly error?: ReactNode;
  readonly children: (ids: {
    readonly id: string;
    readonly "aria-describedby": string | undefined;
    readonly "aria-invalid": boolean | undefined;
  }) => ReactNode;
}

/** A label, what it is for, and what is wrong with what was written. */
export function Field({ label, hint, error, children }: FieldProps) {
  const id = useId();
  const said = error ?? hint;
  return (
    <div className="field">
      <label className="field-label" htmlFor={id}>{label}</label>
      {children({
        id,
        "aria-describedby": said ? `${id}-said` : undefined,
        "aria-invalid": error ? true : undefined,
      })}
      {said && <div id={`${id}-said`} className={error ? "field-error" : "field-hint"}>{said}</div>}
    </div>
  );
}

type TextProps =
  & Pick<FieldProps, "label" | "hint" | "error">
  & Omit<ComponentProps<"input">, "onChange" | "value">
  & { readonly value: string; readonly onChange: (value: string) => void };

export function TextField({ label, hint, error, value, onChange, ...others }: TextProps) {
  return (
    <Field label={label} hint={hint} error={error}>
      {(ids) => (
        <input
          className="input"
          autoComplete="off"
          spellCheck={false}
          value={value}
          onChange={(event) => onChange(event.target.value)}
          {...ids}
          {...others}
        />
      )}
    </Field>
  );
}

/** A dropdown in a form, with its label above it. */
export function SelectField<V extends string>(props: Omit<SelectProps<V>, "id" | "hidesLabel">) {
  return <Field label={props.label}>{({ id }) => <Select {...props} id={id} hidesLabel />}</Field>;
}

type CheckProps = {
  readonly label: ReactNode;
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
  readonly disabled?: boolean;
};

export function Check({ label, checked, onChange, disabled }: CheckProps) {
  return (
    <label className="check">
      <input
        type="checkbox"
        checked={checked}
        disabled={disabled}
        onChange={(event) => onChange(event.target.checked)}
      />
      {label}
    </label>
  );
}

/** How long somebody may pause while he types, in milliseconds. */
const PAUSE_MS = 150;

interface FilterProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly placeholder?: string;
  /** For a list in a dialog. */
  readonly autoFocus?: boolean;
}

/** `/` goes to this field, from anywhere on the page. */
export function Filter({ value, onChange, placeholder, autoFocus = false }: FilterProps) {
  const text = useText();
  const [written, setWritten] = useState(value);
  useEffect(() => setWritten(value), [value]);
  useEffect(() => {
    if (written === value) return;
    const timer = setTimeout(() => onChange(written), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [written]);
  return (
    <div className="filter">
      <Icon name="search" />
      <input
        className="input"
        type="search"
        data-filter
        autoFocus={autoFocus}
        aria-label={placeholder ?? text.filter}
        placeholder={placeholder ?? text.filter}
        autoComplete="off"
        spellCheck={false}
        value={written}
        onChange={(event) => setWritten(event.target.value)}
        onKeyDown={(event) => {
          if (event.key !== "Escape") return;
          if (written === "") event.currentTarget.blur();
          setWritten("");
        }}
      />
      {written === "" && !autoFocus && <kbd className="key">/</kbd>}
    </div>
  );
}
