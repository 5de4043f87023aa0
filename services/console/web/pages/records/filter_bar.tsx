import { type ReactNode, useEffect, useState } from "react";
import { changeQuery } from "../../router.ts";
import { useSettings } from "../../settings.ts";
import { useRecordsText } from "../../text/records.ts";
import { Select } from "../../ui/select.tsx";
import { type FilterInput, filterOf, parsePartitions, type Start, STARTS } from "./filter.ts";

interface DeferredInputProps {
  readonly label: string;
  readonly placeholder: string;
  readonly value: string;
  readonly error: string | null;
  readonly className: string;
  readonly onChange: (value: string) => void;
}

/** An input that reports its value only on Enter or blur. */
function DeferredInput(
  { label, placeholder, value, error, className, onChange }: DeferredInputProps,
) {
  const [input, setInput] = useState(value);
  useEffect(() => setInput(value), [value]);
  return (
    <input
      className={`input ${className}`}
      aria-label={label}
      aria-invalid={error !== null && input === value && value !== "" || undefined}
      title={error ?? undefined}
      placeholder={placeholder}
      autoComplete="off"
      spellCheck={false}
      value={input}
      onChange={(event) => setInput(event.target.value)}
      onBlur={() => input !== value && onChange(input)}
      onKeyDown={(event) => event.key === "Enter" && onChange(input)}
    />
  );
}

export function FilterBar(
  { input, children }: { readonly input: FilterInput; readonly children: ReactNode },
) {
  const text = useRecordsText();
  const { zone } = useSettings();
  const { start, at, partitions } = input;
  const needsPosition = start === "time" || start === "offset";
  const isInvalid = filterOf({ ...input, partitions: "" }, zone) === null;
  const example = start === "time" ? text.timeHint : text.offsetHint;
  return (
    <div className="bar">
      <Select<Start>
        label={text.from}
        value={start}
        choices={STARTS.map((value) => ({ value, label: text[value] }))}
        onChange={(from) => changeQuery({ from: from === "newest" ? null : from, at: null })}
      />
      {needsPosition && (
        <DeferredInput
          label={text[start]}
          className="input-time"
          placeholder={example}
          value={at}
          error={isInvalid ? example : null}
          onChange={(at) => changeQuery({ at })}
        />
      )}
      <DeferredInput
        label={text.partitions}
        className="input-partitions"
        placeholder={text.allPartitions}
        value={partitions}
        error={parsePartitions(partitions) === null ? text.invalidPartitions : null}
        onChange={(partition) => changeQuery({ partition })}
      />
      {children}
    </div>
  );
}
