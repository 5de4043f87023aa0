/** A table of current and new values. */
import { texts } from "../text.ts";
import { ConfigValue } from "./config_value.tsx";

const useText = texts({
  name: "Config",
  before: "Current",
  after: "New",
  noChanges: "No changes.",
}, {
  name: "配置项",
  before: "当前值",
  after: "新值",
  noChanges: "没有变更。",
});

interface ChangesTableProps {
  readonly changes: readonly {
    readonly name: string;
    readonly before: string | number | null;
    readonly after: string | number | null;
  }[];
}

export function ChangesTable({ changes }: ChangesTableProps) {
  const text = useText();
  if (changes.length === 0) return <p className="muted">{text.noChanges}</p>;
  return (
    <table className="changes">
      <thead>
        <tr>
          <th>{text.name}</th>
          <th>{text.before}</th>
          <th>{text.after}</th>
        </tr>
      </thead>
      <tbody>
        {changes.map(({ name, before, after }) => (
          <tr key={name}>
            <td className="mono">{name}</td>
            <td className="muted">
              {before === null ? "–" : <ConfigValue name={name} value={before} />}
            </td>
            <td>{after === null ? "–" : <ConfigValue name={name} value={after} />}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
