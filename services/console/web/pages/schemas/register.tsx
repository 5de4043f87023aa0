/** Registers a schema after checking its syntax and compatibility. */
import { useEffect, useState } from "react";
import type { CheckSchema, SchemaChecked } from "../../../api/schemas.ts";
import { path, request, RequestError } from "../../data/request.ts";
import {
  refreshSchemas,
  type Schema,
  SCHEMA_TYPES,
  type SchemaType,
  subjectPath,
} from "../../data/schemas.ts";
import { linkTo, navigate } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Field, SelectField, TextField } from "../../ui/field.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { plainChoices } from "../../ui/select.tsx";
import { CheckResult } from "./check_result.tsx";
import { SchemaFileField } from "./file_field.tsx";
import { readableText } from "./parts.tsx";

const useText = texts({
  title: "Register schema",
  version: (name: string) => `Register a new version of ${name}`,
  subject: "Subject",
  subjectHint: "Usually the topic name followed by -value or -key",
  type: "Type",
  schema: "Schema",
  register: "Register",
  cancel: "Cancel",
  done: (name: string) => `Schema registered under ${name}.`,
}, {
  title: "注册 Schema",
  version: (name: string) => `注册 ${name} 的新版本`,
  subject: "Subject",
  subjectHint: "通常是主题名加 -value 或 -key",
  type: "类型",
  schema: "Schema",
  register: "注册",
  cancel: "取消",
  done: (name: string) => `Schema 已注册到 ${name}。`,
});

type Checked = SchemaChecked | RequestError | null;

/** The compatibility check is sent once the form has been unchanged for this long. */
const DEBOUNCE_MS = 400;

/** Checks the schema's compatibility whenever it changes. */
function useCheck(subject: string, { schema, type, references }: CheckSchema): Checked {
  const [checked, setChecked] = useState<Checked>(null);
  useEffect(() => {
    setChecked(null);
    if (subject === "" || schema.trim() === "") return;
    const abort = new AbortController();
    const timer = setTimeout(async () => {
      try {
        const options = {
          method: "POST",
          body: { schema, type, references },
          signal: abort.signal,
        } as const;
        setChecked(await request<SchemaChecked>(path("subjects", subject, "check"), options));
      } catch (error) {
        if (abort.signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setChecked(error);
      }
    }, DEBOUNCE_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [subject, schema, type]);
  return checked;
}

interface RegisterSchemaProps {
  /** The version that prefills the form. */
  readonly latest?: Schema;
  readonly onClose: () => void;
}

function SchemaField(
  { schema, onChange }: { readonly schema: string; readonly onChange: (schema: string) => void },
) {
  const text = useText();
  return (
    <Field label={text.schema}>
      {(ids) => (
        <textarea
          className="input"
          rows={12}
          spellCheck={false}
          value={schema}
          onChange={(event) => onChange(event.target.value)}
          {...ids}
        />
      )}
    </Field>
  );
}

interface TargetFieldsProps {
  readonly subject: string;
  /** Undefined if the subject is fixed. */
  readonly onSubject?: (subject: string) => void;
  readonly type: SchemaType;
  readonly onType: (type: SchemaType) => void;
}

function TargetFields({ subject, onSubject, type, onType }: TargetFieldsProps) {
  const text = useText();
  return (
    <div className="columns">
      {onSubject && (
        <TextField
          label={text.subject}
          hint={text.subjectHint}
          value={subject}
          onChange={onSubject}
          autoFocus
        />
      )}
      <SelectField
        label={text.type}
        value={type}
        choices={plainChoices(SCHEMA_TYPES)}
        onChange={onType}
      />
    </div>
  );
}

export function RegisterSchema({ latest, onClose }: RegisterSchemaProps) {
  const text = useText();
  const [name, setName] = useState("");
  const subject = latest?.subject ?? name.trim();
  const [schema, setSchema] = useState(() => latest === undefined ? "" : readableText(latest));
  const [type, setType] = useState<SchemaType>((latest?.schemaType ?? "AVRO") as SchemaType);
  const [error, setError] = useState<RequestError | null>(null);
  const isSameType = type === (latest?.schemaType ?? "AVRO");
  const references = isSameType ? latest?.references?.slice() : undefined;
  const checked = useCheck(subject, { schema, type, references });
  const isCompatible = checked !== null && "result" in checked && checked.result === "compatible";

  const register = async () => {
    if (!isCompatible) return;
    try {
      const body = { schema, schemaType: type, references };
      await request(subjectPath(subject, "versions"), { method: "POST", body });
      showToast(text.done(subject));
      void refreshSchemas();
      onClose();
      navigate(linkTo(["schemas", subject]));
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    }
  };
  return (
    <Dialog
      title={latest === undefined ? text.title : text.version(latest.subject)}
      isWide
      onClose={onClose}
      onSubmit={() => void register()}
      footer={
        <>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind="primary" disabled={!isCompatible}>{text.register}</Button>
        </>
      }
    >
      <TargetFields
        subject={name}
        onSubject={latest ? undefined : setName}
        type={type}
        onType={setType}
      />
      <SchemaFileField
        onRead={(file) => {
          setSchema(file.schema);
          if (file.type !== null) setType(file.type);
        }}
      />
      <SchemaField schema={schema} onChange={setSchema} />
      <div className="plan schema-check" aria-live="polite">
        {checked instanceof RequestError
          ? <ErrorNotice error={checked} />
          : checked && <CheckResult checked={checked} />}
      </div>
      {error && <ErrorNotice error={error} />}
    </Dialog>
  );
}
