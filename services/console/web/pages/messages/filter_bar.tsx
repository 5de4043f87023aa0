import { type ReactNode, useEffect, useState } from "react";
import { changeQuery } from "../../router.ts";
import { useSettings } from "../../settings.ts";
import { useMessagesText } from "../../text/messages.ts";
import { Select } from "../../ui/select.tsx";
import { filterOf, parsePartitions, type Start, STARTS, type Written } from "./filter.ts";

interface LateInputProps {
  readonly label: string;
  readonly placeholder: string;
  readonly value: string;
  readonly wrong: string | null;
  readonly className: string;
  readonly onChange: (value: string) => void;
}

/** Tells what was written with Enter, or when somebody goes on. */
function LateInput({ label, placeholder, value, wrong, className, onChange }: LateInputProps) {
  const [written, setWritten] = useState(value);
  useEffect(() => setWritten(value), [value]);
  return (
    <input
      className={`input ${className}`}
      aria-label={label}
      aria-invalid={wrong !== null && written === value && value !== "" || undefined}
      title={wrong ?? undefined}
      placeholder={placeholder}
      autoComplete="off"
      spellCheck={false}
      value={written}
      onChange={(event) => setWritten(event.target.value)}
      onBlur={() => written !== value && onChange(written)}
      onKeyDown={(event) => event.key === "Enter" && onChange(written)}
    />
  );
}

export function FilterBar(
  { written, children }: { readonly written: Written; readonly children: ReactNode },
) {
  const text = useMessagesText();
  const { zone } = useSettings();
  const { start, at, partitions } = written;
  const needsPlace = start === "time" || start === "offset";
  const isWrong = filterOf({ ...written, partitions: "" }, zone) === null;
  const example = start === "time" ? text.wrongTime : text.wrongOffset;
  return (
    <div className="bar">
      <Select<Start>
        label={text.from}
        value={start}
        choices={STARTS.map((value) => ({ value, label: text[value] }))}
        onChange={(from) => changeQuery({ from: from === "newest" ? null : from, at: null })}
      />
      {needsPlace && (
        <LateInput
          label={text[start]}
          className="input-time"
          placeholder={example}
          value={at}
          wrong={isWrong ? example : null}
          onChange={(at) => changeQuery({ at })}
        />
      )}
      <LateInput
        label={text.partitions}
        className="input-partitions"
        placeholder={text.allPartitions}
        value={partitions}
        wrong={parsePartitions(partitions) === null ? text.wrongPartitions : null}
        onChange={(partition) => changeQuery({ partition })}
      />
      {children}
    </div>
  );
}
