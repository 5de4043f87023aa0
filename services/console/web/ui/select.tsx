import { type ReactNode, Suspense, useState } from "react";
import { Icon } from "./icon.tsx";
import { lazyComponent } from "./lazy_component.ts";

export interface Choice<V extends string> {
  readonly value: V;
  readonly label: ReactNode;
}

/** Returns choices whose labels are their values. */
export function plainChoices<V extends string>(values: readonly V[]): Choice<V>[] {
  return values.map((value) => ({ value, label: value }));
}

export interface SelectProps<V extends string> {
  /** Shown before the value. */
  readonly label: string;
  readonly value: V;
  readonly choices: readonly Choice<V>[];
  readonly onChange: (value: V) => void;
  readonly id?: string;
  /** Set it if the label is rendered elsewhere, as in a form field. */
  readonly hidesLabel?: boolean;
}

/** The content of the closed dropdown. */
export function SelectText<V extends string>(
  { label, value, choices, hidesLabel = false }: SelectProps<V>,
) {
  return (
    <>
      <span>
        {!hidesLabel && <span className="select-label">{label}</span>}
        {choices.find((choice) => choice.value === value)?.label ?? value}
      </span>
      <Icon name="down" />
    </>
  );
}

const OpenSelect = lazyComponent(
  () => import("./overlays.tsx"),
  // The cast is safe, because `onChange` only receives values from `choices`.
  ({ OpenSelect }) => OpenSelect as (props: SelectProps<string>) => ReactNode,
);

/** Keys that open the dropdown, in addition to Enter and Space. */
const OPEN_KEYS = ["ArrowDown", "ArrowUp"];

export function Select<V extends string>(props: SelectProps<V>) {
  const [isActivated, setActivated] = useState(false);
  const closed = (
    <button
      type="button"
      id={props.id}
      className="select"
      role="combobox"
      aria-haspopup="listbox"
      aria-expanded={false}
      aria-label={props.label}
      onClick={() => setActivated(true)}
      onKeyDown={(event) => {
        if (!OPEN_KEYS.includes(event.key)) return;
        event.preventDefault();
        setActivated(true);
      }}
    >
      <SelectText {...props} />
    </button>
  );
  if (!isActivated) return closed;
  return (
    <Suspense fallback={closed}>
      <OpenSelect {...props as unknown as SelectProps<string>} />
    </Suspense>
  );
}
