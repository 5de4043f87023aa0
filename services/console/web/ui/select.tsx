import { type ReactNode, Suspense, useState } from "react";
import { Icon } from "./icon.tsx";
import { later } from "./later.ts";

export interface Choice<V extends string> {
  readonly value: V;
  readonly label: ReactNode;
}

/** Returns choices whose labels are their values. */
export function plainChoices<V extends string>(values: readonly V[]): Choice<V>[] {
  return values.map((value) => ({ value, label: value }));
}

export interface SelectProps<V extends string> {
  /** What is chosen here; it stands before the value. */
  readonly label: string;
  readonly value: V;
  readonly choices: readonly Choice<V>[];
  readonly onChange: (value: V) => void;
  readonly id?: string;
  /** A field of a form has its label above. */
  readonly hidesLabel?: boolean;
}

/** What is chosen, as the closed list shows it. */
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

const OpenSelect = later(
  () => import("./overlays.tsx"),
  // It gives back the kind of value that it was given.
  ({ OpenSelect }) => OpenSelect as (props: SelectProps<string>) => ReactNode,
);

/** Keys that open a closed list, besides those that press a button. */
const OPENING = ["ArrowDown", "ArrowUp"];

export function Select<V extends string>(props: SelectProps<V>) {
  const [isWanted, setWanted] = useState(false);
  const closed = (
    <button
      type="button"
      id={props.id}
      className="select"
      role="combobox"
      aria-haspopup="listbox"
      aria-expanded={false}
      aria-label={props.label}
      onClick={() => setWanted(true)}
      onKeyDown={(event) => {
        if (!OPENING.includes(event.key)) return;
        event.preventDefault();
        setWanted(true);
      }}
    >
      <SelectText {...props} />
    </button>
  );
  if (!isWanted) return closed;
  return (
    <Suspense fallback={closed}>
      <OpenSelect {...props as unknown as SelectProps<string>} />
    </Suspense>
  );
}
