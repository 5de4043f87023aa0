/** A form that is generated from a plugin's key definitions. */
import { useRef, useState } from "react";
import type { ConnectorKey, KeyProblem } from "../../../../api/connectors.ts";
import { texts } from "../../../text.ts";
import { Filter } from "../../../ui/field.tsx";
import { type Config, isSecret } from "../config_json.ts";
import { KeyField } from "./key_field.tsx";

const useText = texts({
  others: (n: number) => `Other keys (${n})`,
  filter: "Filter keys",
  noMatch: "No matching keys.",
  nested: "The keys of a converter or transform appear after you set its class and select " +
    "Validate. To add any other key, use the JSON view.",
}, {
  others: (n: number) => `其他配置项（${n}）`,
  filter: "筛选配置项",
  noMatch: "没有匹配的配置项。",
  nested:
    "设置 Converter 或 Transform 的类名并点击“校验”后，会显示其配置项。其他配置项可在 JSON 视图中添加。",
});

interface ConfigFormProps {
  readonly config: Config;
  /** Changes with each validation, which moves the keys that are set or have problems to the top. */
  readonly revision: unknown;
  readonly keys: readonly ConnectorKey[];
  /** Keys that have no field unless they have a problem. */
  readonly fixedKeys: readonly string[];
  /** Null if passwords are shown. */
  readonly passwordKeys: ReadonlySet<string> | null;
  readonly problems: readonly KeyProblem[];
  readonly onChange: (config: Config) => void;
}

/** Editing does not change the result, because a field that moved would lose the focus. */
function usePinnedKeys({ config, revision, problems }: ConfigFormProps): ReadonlySet<string> {
  const pinned = useRef<{ revision: unknown; keys: Set<string> }>(null);
  if (pinned.current === null || pinned.current.revision !== revision) {
    const keys = [...pinned.current?.keys ?? [], ...config.keys(), ...problems.map((p) => p.key)];
    pinned.current = { revision, keys: new Set(keys) };
  }
  return pinned.current.keys;
}

export function ConfigForm(props: ConfigFormProps) {
  const { config, keys, fixedKeys, passwordKeys, problems, onChange } = props;
  const text = useText();
  const [filter, setFilter] = useState("");
  const pinned = usePinnedKeys(props);
  const definitions = new Map(keys.map((key) => [key.name, key]));
  const namesOf = (selected: readonly ConnectorKey[]) => selected.map(({ name }) => name);
  const first = new Set([
    "name",
    ...namesOf(keys.filter(({ isRequired }) => isRequired)),
    ...namesOf(keys.filter(({ name, isImportant }) => isImportant && name !== "tasks.max")),
    "tasks.max",
    ...pinned,
  ]);
  const others = keys.filter(({ name }) => !first.has(name));
  const matching = others.filter(({ name, description }) =>
    `${name} ${description}`.toLowerCase().includes(filter.toLowerCase())
  );
  const field = (name: string) => {
    const value = config.get(name) ?? "";
    const own = problems.filter(({ key }) => key === name);
    if (fixedKeys.includes(name) && own.length === 0) return null;
    const set = (next: string) => {
      const changed = new Map(config).set(name, next);
      if (next === "") changed.delete(name);
      onChange(changed);
    };
    return (
      <KeyField
        key={name}
        name={name}
        definition={definitions.get(name)}
        value={value}
        isHidden={passwordKeys !== null && isSecret(name, value, passwordKeys)}
        problems={own}
        onChange={set}
      />
    );
  };
  return (
    <>
      <div className="key-fields">{[...first].map(field)}</div>
      {others.length > 0 && (
        <details className="disclosure">
          <summary>{text.others(others.length)}</summary>
          <div className="stack">
            <div className="page-actions">
              <Filter value={filter} onChange={setFilter} placeholder={text.filter} />
            </div>
            {matching.length === 0 && <p className="muted">{text.noMatch}</p>}
            <div className="key-fields">{namesOf(matching).map(field)}</div>
          </div>
        </details>
      )}
      <p className="field-hint">{text.nested}</p>
    </>
  );
}
