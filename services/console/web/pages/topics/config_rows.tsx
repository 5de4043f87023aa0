/** An editable list of config names and values. */
import { useId } from "react";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";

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

/** Converts the rows for the API. Returns undefined if there are none. */
export function configValues(rows: readonly ConfigRow[]): Record<string, string> | undefined {
  const named = rows.filter(({ name }) => name.trim() !== "");
  if (named.length === 0) return undefined;
  return Object.fromEntries(named.map(({ name, value }) => [name.trim(), value]));
}

interface ConfigRowsProps {
  readonly rows: readonly ConfigRow[];
  readonly onChange: (rows: readonly ConfigRow[]) => void;
}

export function ConfigRows({ rows, onChange }: ConfigRowsProps) {
  const text = useText();
  const id = useId();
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
