/** The JSON view of a config, into which the JSON of an existing connector can be pasted. */
import { type ClipboardEvent, useState } from "react";
import type { KeyProblem } from "../../../../api/connectors.ts";
import { texts } from "../../../text.ts";
import { Field } from "../../../ui/field.tsx";
import {
  type Config,
  formatConfig,
  HIDDEN,
  type JsonProblem,
  parseConfig,
  type ParsedConfig,
} from "../config_json.ts";
import { ProblemText } from "./key_field.tsx";

const useText = texts({
  label: "Connector JSON",
  hint: `Paste {"name": …, "config": {…}} or a flat map of keys. ${HIDDEN} keeps a password.`,
  problems: "Validation results",
  syntax: (line: string) => `This is not valid JSON${line && ` (line ${line})`}.`,
  notObject: (_: string) => "The JSON must be an object.",
  notScalar: (key: string) => `The value of ${key} must be a string, a number or a boolean.`,
  unknownField: (field: string) => `Unknown field ${field}. Move it into "config".`,
  twoNames: (_: string) => 'The name in "config" differs from the connector\'s name.',
  hidden: (key: string) => `Replace ${HIDDEN} with the value of ${key}.`,
  state: (state: string) => `Invalid initial_state ${state}. Use RUNNING, PAUSED or STOPPED.`,
}, {
  label: "连接器 JSON",
  hint: `可粘贴 {"name": …, "config": {…}} 或扁平的配置对象。${HIDDEN} 表示保留原密码。`,
  problems: "校验结果",
  syntax: (line: string) => `JSON 格式无效${line && `（第 ${line} 行）`}。`,
  notObject: (_: string) => "JSON 必须是对象。",
  notScalar: (key: string) => `${key} 的值必须是字符串、数字或布尔值。`,
  unknownField: (field: string) => `未知字段 ${field}，请将其移入 "config"。`,
  twoNames: (_: string) => '"config" 中的 name 与连接器名称不一致。',
  hidden: (key: string) => `请将 ${HIDDEN} 替换为 ${key} 的实际值。`,
  state: (state: string) => `initial_state ${state} 无效，请使用 RUNNING、PAUSED 或 STOPPED。`,
});

const PLACEHOLDER = JSON.stringify(
  { name: "orders", config: { "connector.class": "PostgresConnector", "…": "…" } },
  null,
  2,
);

const ROWS_MIN = 12;
const ROWS_MAX = 60;

interface JsonEditorProps {
  readonly config: Config;
  /** Null if passwords are shown. */
  readonly passwordKeys: ReadonlySet<string> | null;
  readonly problems: readonly KeyProblem[];
  /** Receives null while the text is invalid. */
  readonly onChange: (parsed: ParsedConfig | null) => void;
  /** Called when the user has finished an edit. */
  readonly onSettled: (config: Config) => void;
}

/** The text as the user typed it. It is formatted again, with passwords hidden, when the edit is finished. */
interface Draft {
  readonly text: string;
  /** The config before the edit, which has the values of the hidden passwords. */
  readonly base: Config;
  readonly problem: JsonProblem | null;
}

export function JsonEditor(
  { config, passwordKeys, problems, onChange, onSettled }: JsonEditorProps,
) {
  const text = useText();
  const [draft, setDraft] = useState<Draft | null>(null);
  const base = draft?.base ?? config;
  const value = draft?.text ?? (config.size === 0 ? "" : formatConfig(config, passwordKeys));
  const edit = (input: string) => {
    const parsed = parseConfig(input, base);
    setDraft({ text: input, base, problem: "code" in parsed ? parsed : null });
    onChange("code" in parsed ? null : parsed);
  };
  const settle = (settled: Config) => {
    setDraft(null);
    onSettled(settled);
  };
  // A complete connector replaces the text, wherever the cursor is.
  const onPaste = (event: ClipboardEvent) => {
    const parsed = parseConfig(event.clipboardData.getData("text/plain"), base);
    if ("code" in parsed || !parsed.config.has("connector.class")) return;
    event.preventDefault();
    onChange(parsed);
    settle(parsed.config);
  };
  const error = draft?.problem ? text[draft.problem.code](draft.problem.subject) : undefined;
  return (
    <>
      {problems.length > 0 && (
        <dl className="key-problems" aria-label={text.problems}>
          {problems.map((problem) => (
            <div key={`${problem.key} ${problem.message}`} data-key={problem.key}>
              <dt>
                <code>{problem.key}</code>
              </dt>
              <dd>
                <ProblemText problem={problem} />
              </dd>
            </div>
          ))}
        </dl>
      )}
      <Field label={text.label} hint={text.hint} error={error}>
        {(ids) => (
          <textarea
            className="input"
            rows={Math.min(Math.max(value.split("\n").length + 1, ROWS_MIN), ROWS_MAX)}
            spellCheck={false}
            autoCapitalize="off"
            placeholder={PLACEHOLDER}
            value={value}
            onChange={(event) => edit(event.target.value)}
            onPaste={onPaste}
            onBlur={() => draft?.problem === null && settle(config)}
            {...ids}
          />
        )}
      </Field>
    </>
  );
}
