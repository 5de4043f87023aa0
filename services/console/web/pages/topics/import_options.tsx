/** The import options. Advanced ones are collapsed until the preview suggests one. */
import type { ReactNode } from "react";
import type { ImportReport } from "../../../api/transfers.ts";
import type { ImportOptions } from "../../data/file_import.ts";
import { SUBJECTS } from "../../data/schemas.ts";
import { useUncached } from "../../data/uncached.ts";
import { useImportText } from "../../text/import.ts";
import { Checkbox, SelectField, TextField } from "../../ui/field.tsx";
import { type Choice, Select } from "../../ui/select.tsx";

const ENCODINGS = [
  "utf-8",
  "utf-16le",
  "utf-16be",
  "windows-1252",
  "windows-1250",
  "windows-1251",
  "macintosh",
  "gbk",
  "big5",
  "shift_jis",
  "euc-kr",
];

const COLUMN_TYPES = ["string", "number", "boolean", "json"];

/**
 * The advanced options that a problem can suggest. The preview has buttons for `encoding` and
 * `table`.
 */
const ADVANCED_OPTIONS = [
  "separator",
  "columns",
  "dialect",
  "keepPartitions",
  "message",
  "keyMessage",
];

const plain = (value: string): Choice<string> => ({ value, label: value });

interface ChoiceFieldProps {
  readonly label: string;
  readonly value: string | undefined;
  readonly choices: readonly Choice<string>[];
  /** The label of the choice that leaves the option unset. */
  readonly unset?: ReactNode;
  readonly onChange: (value: string | undefined) => void;
}

function ChoiceField({ label, value = "", choices, unset, onChange }: ChoiceFieldProps) {
  return (
    <SelectField
      label={label}
      value={value}
      choices={unset === undefined ? choices : [{ value: "", label: unset }, ...choices]}
      onChange={(chosen) => onChange(chosen || undefined)}
    />
  );
}

interface OptionsProps {
  readonly options: ImportOptions;
  readonly onChange: (changes: ImportOptions) => void;
}

function TableFields({ options, columns, onChange }: OptionsProps & { columns: string[] | null }) {
  const text = useImportText();
  const { keyColumn, types = [] } = options;
  const setKeyColumn = (name?: string) => onChange({ keyColumn: name || undefined });
  if (columns === null) {
    return <TextField label={text.keyColumn} value={keyColumn ?? ""} onChange={setKeyColumn} />;
  }
  const declaredType = (column: string) =>
    COLUMN_TYPES.find((type) => types.includes(`${column}:${type}`));
  const typeChoices = COLUMN_TYPES.map(plain);
  if (options.schema) typeChoices.unshift({ value: "", label: text.defaultType });
  const setType = (column: string, chosen: string) =>
    onChange({
      types: columns.flatMap((each) => {
        const type = each === column ? chosen : declaredType(each);
        return type ? [`${each}:${type}`] : [];
      }),
    });
  return (
    <>
      <ChoiceField
        label={text.keyColumn}
        value={keyColumn}
        choices={columns.map(plain)}
        unset={text.none}
        onChange={setKeyColumn}
      />
      <div className="field" role="group" aria-label={text.columnTypes}>
        <span className="field-label">{text.columnTypes}</span>
        <div className="import-choices">
          {columns.map((column) => (
            <Select
              key={column}
              label={column}
              value={declaredType(column) ?? typeChoices[0].value}
              choices={typeChoices}
              onChange={(type) => setType(column, type)}
            />
          ))}
        </div>
      </div>
    </>
  );
}

function PartitionsField({ options, onChange }: OptionsProps) {
  const text = useImportText();
  return (
    <ChoiceField
      label={text.partitions}
      value={options.keepPartitions?.toString()}
      choices={[
        { value: "true", label: text.keepPartitions },
        { value: "false", label: text.discardPartitions },
      ]}
      unset={text.fittingPartitions}
      onChange={(keeps) =>
        onChange({ keepPartitions: keeps === undefined ? undefined : keeps === "true" })}
    />
  );
}

function AdvancedFields({ options, onChange }: OptionsProps) {
  const text = useImportText();
  const textField = (name: "message" | "keyMessage") => (
    <TextField
      label={text[name]}
      value={options[name] ?? ""}
      onChange={(value) => onChange({ [name]: value })}
    />
  );
  return (
    <div className="stack-small">
      <div className="columns">
        <ChoiceField
          label={text.encoding}
          value={options.encoding}
          choices={ENCODINGS.map(plain)}
          unset={text.auto}
          onChange={(encoding) => onChange({ encoding })}
        />
        <ChoiceField
          label={text.separator}
          value={options.separator}
          choices={[
            { value: ",", label: text.comma },
            { value: ";", label: text.semicolon },
            { value: "\t", label: text.tab },
            { value: "|", label: text.pipe },
          ]}
          unset={text.auto}
          onChange={(separator) => onChange({ separator })}
        />
        <ChoiceField
          label={text.dialect}
          value={options.dialect}
          choices={[
            { value: "export", label: text.dialectExport },
            { value: "compact", label: text.dialectCompact },
          ]}
          unset={text.auto}
          onChange={(dialect) => onChange({ dialect: dialect as ImportOptions["dialect"] })}
        />
      </div>
      <PartitionsField options={options} onChange={onChange} />
      <TextField
        label={text.columns}
        hint={text.columnsHint}
        value={options.columns?.join(",") ?? ""}
        onChange={(names) => onChange({ columns: names === "" ? undefined : names.split(",") })}
      />
      <div className="columns">
        {textField("keyMessage")}
        {textField("message")}
      </div>
      <TextField
        label={text.resumeToken}
        hint={text.resumeHint}
        value={options.resume ?? ""}
        onChange={(token) => onChange({ resume: token.trim() || undefined })}
      />
    </div>
  );
}

interface FieldsProps extends OptionsProps {
  /** The latest preview. */
  readonly report: ImportReport | null;
}

export function CommonImportOptions({ options, report, onChange }: FieldsProps) {
  const text = useImportText();
  const subjects = useUncached<string[]>(SUBJECTS).data ?? [];
  return (
    <>
      <div className="import-choices">
        <Checkbox
          label={text.keepTimestamps}
          checked={options.keepTimestamps ?? true}
          onChange={(keepTimestamps) => onChange({ keepTimestamps })}
        />
        <Checkbox
          label={text.table}
          checked={options.table ?? false}
          onChange={(table) => onChange({ table, keyColumn: undefined, types: undefined })}
        />
      </div>
      {subjects.length > 0 && (
        <ChoiceField
          label={text.valueSchema}
          value={options.schema}
          choices={subjects.map(plain)}
          unset={text.none}
          onChange={(schema) => onChange({ schema })}
        />
      )}
      {options.table && (
        <TableFields
          options={options}
          columns={report?.detected?.columns ?? null}
          onChange={onChange}
        />
      )}
    </>
  );
}

export function MoreImportOptions({ options, report, onChange }: FieldsProps) {
  const text = useImportText();
  const suggested = [report?.fileProblem, ...report?.problems ?? []]
    .flatMap((problem) => problem?.options ?? []);
  const isNeeded = options.resume !== undefined ||
    (!suggested.includes("table") && suggested.some((name) => ADVANCED_OPTIONS.includes(name)));
  return (
    <details
      className="import-more"
      ref={(details) => {
        // It is never closed again automatically, because the user may be typing in it.
        if (details !== null && isNeeded) details.open = true;
      }}
    >
      <summary>{text.moreOptions}</summary>
      <AdvancedFields options={options} onChange={onChange} />
    </details>
  );
}
