/** An editable list of config names and values. */
import { useId } from "react";
import { convertConfigValue } from "../../../../../config/units.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { useInputNote } from "../../ui/config_value.tsx";

export interface ConfigRow {
  readonly name: string;
  readonly value: string;
}

const useText = texts({
  name: "Config",
  value: "Value",
  add: "Add config",
  remove: "Remove config",
}, {
  name: "配置项",
  value: "值",
  add: "添加配置",
  remove: "移除配置",
});

/** The most common topic configs. Other names are accepted too. */
const SUGGESTED = [
  "cleanup.policy",
  "compression.type",
  "delete.retention.ms",
  "max.message.bytes",
  "message.timestamp.type",
  "min.cleanable.dirty.ratio",
  "min.compaction.lag.ms",
  "min.insync.replicas",
  "retention.bytes",
  "retention.ms",
  "segment.bytes",
  "segment.ms",
];

/** Converts the rows for the API. Returns null if a value is invalid. */
export function configValues(rows: readonly ConfigRow[]): Record<string, string> | null {
  const values = new Map<string, string>();
  for (const row of rows) {
    const name = row.name.trim();
    const { value } = convertConfigValue(name, row.value);
    if (value === null) return null;
    if (name !== "") values.set(name, value);
  }
  return Object.fromEntries(values);
}

interface ConfigRowsProps {
  readonly rows: readonly ConfigRow[];
  readonly onChange: (rows: readonly ConfigRow[]) => void;
}

export function ConfigRows({ rows, onChange }: ConfigRowsProps) {
  const text = useText();
  const id = useId();
  const noteOf = useInputNote();
  const notes = rows.map(({ name, value }) => noteOf(name.trim(), value));
  const change = (at: number, change: Partial<ConfigRow>) =>
    onChange(rows.map((row, i) => i === at ? { ...row, ...change } : row));
  return (
    <div className="stack-small">
      <datalist id={id}>
        {SUGGESTED.map((name) => <option key={name} value={name} />)}
      </datalist>
      {rows.map(({ name, value }, i) => (
        <div key={i} className="pair">
          <input
            className="input mono"
            list={id}
            aria-label={text.name}
            placeholder={text.name}
            spellCheck={false}
            value={name}
            onChange={(event) => change(i, { name: event.target.value })}
          />
          <input
            className="input mono"
            aria-label={text.value}
            aria-describedby={`${id}-${i}`}
            aria-invalid={notes[i].error !== undefined || undefined}
            placeholder={text.value}
            spellCheck={false}
            value={value}
            onChange={(event) => change(i, { value: event.target.value })}
          />
          <Button
            icon="close"
            kind="quiet"
            aria-label={text.remove}
            onClick={() => onChange(rows.filter((_, at) => at !== i))}
          />
          <div
            id={`${id}-${i}`}
            className={notes[i].error ? "field-error" : "field-hint"}
            hidden={!notes[i].error && !notes[i].hint}
          >
            {notes[i].error ?? notes[i].hint}
          </div>
        </div>
      ))}
      <div>
        <Button small icon="add" onClick={() => onChange([...rows, { name: "", value: "" }])}>
          {text.add}
        </Button>
      </div>
    </div>
  );
}
