/** The produce dialog's fields for a key or a value. */
import { useEffect, useId, useRef, useState } from "react";
import { isNumberType } from "../../../../../lib/text/binary_numbers.ts";
import type { ContentPreview, SchemaExample } from "../../../api/records.ts";
import { request, RequestError } from "../../data/request.ts";
import { bytes } from "../../format.ts";
import { Button } from "../../ui/button.tsx";
import { indentJson } from "../../ui/json.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";
import { Select } from "../../ui/select.tsx";
import { type Format, FORMATS, losesLineEndings, MASK, type SchemaChoice } from "./edits.ts";
import { NUMBER_LABELS } from "./format_select.tsx";
import type { PartState } from "./use_part.ts";
import { useProduceText } from "./produce_text.ts";

/** Longer originals are put into the textarea only on request, because laying them out is slow. */
const EDITED_LENGTH_MAX = 64 * 1024;

/** Maximum number of subjects that are suggested. */
const SUGGESTIONS_MAX = 100;

interface PartEditorProps {
  readonly state: PartState;
  readonly subjects: readonly string[] | undefined;
  /** The dry run's result for this part, if there is one. */
  readonly preview: ContentPreview | null | undefined;
  readonly error: string | null;
  readonly onSubmit: () => void;
}

function SchemaPicker({ state, subjects }: Pick<PartEditorProps, "state" | "subjects">) {
  const text = useProduceText();
  const listId = useId();
  const { edit: { schema }, original, versions, messages, schemaError } = state;
  const change = (change: Partial<SchemaChoice>) =>
    state.change({ schema: { ...schema, ...change } });
  const originalId = original?.schema?.subject === schema.subject ? original.schema.id : null;
  const isUnknown = subjects !== undefined && !state.isKnownSubject &&
    schema.version !== "original";
  const suggested = subjects?.filter((name) =>
    state.isKnownSubject || name.includes(schema.subject)
  );
  return (
    <>
      <div className="schema-picker">
        <label className="subject-field">
          <span className="select-label">{text.subject}</span>
          <input
            className="input mono"
            aria-invalid={isUnknown || undefined}
            autoComplete="off"
            spellCheck={false}
            list={listId}
            value={schema.subject}
            onChange={({ target }) =>
              change({ subject: target.value, version: "latest", message: null })}
          />
        </label>
        <datalist id={listId}>
          {suggested?.slice(0, SUGGESTIONS_MAX).map((name) => <option key={name} value={name} />)}
        </datalist>
        <Select
          label={text.version}
          value={schema.version}
          choices={[
            ...(originalId === null
              ? []
              : [{ value: "original", label: text.originalSchema(originalId) }]),
            { value: "latest", label: text.latest },
            ...versions.map((n) => ({ value: String(n), label: n })).reverse(),
          ]}
          onChange={(version) => change({ version })}
        />
        {messages.length > 0 && (
          <Select
            label={text.message}
            value={schema.message ?? messages[0]}
            choices={messages.map((value) => ({ value, label: value }))}
            onChange={(message) => change({ message })}
          />
        )}
        <Select<SchemaChoice["idIn"]>
          label={text.idIn}
          value={schema.idIn}
          choices={(["prefix", "header"] as const).map((value) => ({ value, label: text[value] }))}
          onChange={(idIn) => change({ idIn })}
        />
      </div>
      {isUnknown && <div className="field-error">{text.unknownSubject}</div>}
      {schemaError && <ErrorNotice error={schemaError} onRetry={state.reloadSchema} />}
    </>
  );
}

/** Fills the empty field with data that is generated from the schema. */
function Example({ state, fieldId }: { readonly state: PartState; readonly fieldId: string }) {
  const text = useProduceText();
  const [error, setError] = useState<RequestError | null>(null);
  // The user may type or choose another schema before the response arrives.
  const abort = useRef<AbortController | null>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const { part, examplePath } = state;
  if (examplePath === null) return null;
  const insert = async () => {
    abort.current?.abort();
    const { signal } = abort.current = new AbortController();
    try {
      const { data } = await request<SchemaExample>(examplePath, { signal });
      state.change({ text: part === "key" ? data : indentJson(data) });
      document.getElementById(fieldId)?.focus();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    }
  };
  if (error !== null) return <ErrorNotice error={error} onRetry={() => void insert()} />;
  return (
    <div>
      <Button small icon="add" onClick={() => void insert()}>{text.insertExample}</Button>
    </div>
  );
}

function Warnings({ state, preview }: Pick<PartEditorProps, "state" | "preview">) {
  const text = useProduceText();
  const { part, edit: { format }, original, isUnchanged, topicSubject, content } = state;
  const isText = format === "text" || format === "json";
  // Bytes that were copied or entered as hex may be valid schema data; only the dry run knows.
  const isPlain = isText && !isUnchanged
    ? content !== null
    : format !== "schema" && preview?.schema === null;
  const warnings = [
    topicSubject !== null && isPlain && text.notSchemaData(topicSubject),
    part === "value" && format === "null" && text.tombstone,
    !isUnchanged && isText && original && losesLineEndings(original) && text.lineEndings,
    preview?.dropsData && text.dropsData,
  ];
  return warnings.map((warning, i) => warning && <Callout key={i}>{warning}</Callout>);
}

function FormatSelect({ state }: Pick<PartEditorProps, "state">) {
  const text = useProduceText();
  const { part, edit: { format } } = state;
  const isKey = part === "key";
  const labelOf = (format: Format) =>
    isNumberType(format)
      ? NUMBER_LABELS[format]
      : format !== "null"
      ? text[format]
      : isKey
      ? text.nullKey
      : text.nullValue;
  return (
    <Select<Format | "">
      label={isKey ? text.keyFormat : text.valueFormat}
      hidesLabel
      value={format ?? ""}
      choices={[
        ...(format === null ? [{ value: "" as const, label: text.choose }] : []),
        ...FORMATS.map((value) => ({ value, label: labelOf(value) })),
      ]}
      onChange={(format) => format !== "" && state.setFormat(format)}
    />
  );
}

export function PartEditor({ state, subjects, preview, error, onSubmit }: PartEditorProps) {
  const text = useProduceText();
  const id = useId();
  const { part, edit: { format, text: data }, original, isUnchanged } = state;
  const [isExpanded, setExpanded] = useState(false);
  const isKey = part === "key";
  const isCollapsed = isUnchanged && !isExpanded && data.length > EDITED_LENGTH_MAX;
  const hasMask = !isUnchanged && original?.masked && format !== "null" && data.includes(MASK);
  const visibleError = hasMask ? text.hasMask : error;
  const note = visibleError ??
    (isUnchanged && original && (original.masked ? text.uneditedMasked : text.unedited));
  return (
    <div className="stack-small" role="group" aria-labelledby={`${id}-label`}>
      <div className="editor-head">
        <label id={`${id}-label`} className="field-label" htmlFor={id}>{text[part]}</label>
        <div className="page-actions">
          {original !== undefined && !isUnchanged && (
            <Button small kind="quiet" icon="back" onClick={state.revert}>{text.revert}</Button>
          )}
          <FormatSelect state={state} />
        </div>
      </div>
      {format === "schema" && <SchemaPicker state={state} subjects={subjects} />}
      {data === "" && <Example key={state.examplePath} state={state} fieldId={id} />}
      {isCollapsed && (
        <div className="editor-head code">
          {text.large(bytes(original!.size))}
          <Button small icon="write" onClick={() => setExpanded(true)}>{text.edit}</Button>
        </div>
      )}
      {!isCollapsed && format !== "null" && (
        <textarea
          id={id}
          className={isKey ? "input input-line" : "input"}
          rows={isKey ? 1 : 8}
          autoFocus={!isKey || isExpanded}
          spellCheck={false}
          placeholder={isKey && original?.size !== 0 && format !== "hex" && format !== "base64"
            ? text.noKey
            : format === "schema"
            ? text.asJson
            : undefined}
          aria-invalid={visibleError ? true : undefined}
          aria-describedby={note ? `${id}-note` : undefined}
          value={data}
          onChange={(event) => {
            setExpanded(true);
            state.change({ text: event.target.value });
          }}
          onKeyDown={(event) => {
            if (event.key !== "Enter" || event.nativeEvent.isComposing) return;
            // In a key, Enter submits as in any one-line field, and Shift+Enter adds a line.
            if (!(event.ctrlKey || event.metaKey || (isKey && !event.shiftKey))) return;
            event.preventDefault();
            onSubmit();
          }}
        />
      )}
      {note && (
        <div id={`${id}-note`} className={visibleError ? "field-error" : "field-hint"}>{note}</div>
      )}
      <Warnings state={state} preview={preview} />
    </div>
  );
}
