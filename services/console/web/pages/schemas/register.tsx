/** Registers a schema after checking its compatibility with the latest version. */
import { useEffect, useState } from "react";
import { path, REGISTRY, request, RequestError } from "../../data/request.ts";
import { refresh } from "../../data/resource.ts";
import {
  type Schema,
  SCHEMA_TYPES,
  type SchemaType,
  subjectPath,
  SUBJECTS,
} from "../../data/schemas.ts";
import { linkTo, navigate } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Field, SelectField, TextField } from "../../ui/field.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { plainChoices } from "../../ui/select.tsx";

const useText = texts({
  title: "Register schema",
  version: (name: string) => `Register a new version of ${name}`,
  subject: "Subject",
  subjectHint: "Usually the topic name followed by -value or -key",
  type: "Type",
  schema: "Schema",
  compatible: "The schema is compatible.",
  incompatible: "Incompatible with the previous version:",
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
  compatible: "Schema 兼容性检查通过。",
  incompatible: "与上一个版本不兼容：",
  register: "注册",
  cancel: "取消",
  done: (name: string) => `Schema 已注册到 ${name}。`,
});

interface CompatibilityCheck {
  readonly is_compatible: boolean;
  readonly messages?: readonly string[];
}

type Checked = CompatibilityCheck | RequestError | null;

/** The compatibility check is sent once the form has been unchanged for this long. */
const DEBOUNCE_MS = 400;

/** Checks the schema's compatibility whenever it changes. */
function useCheck(subject: string, schema: string, schemaType: SchemaType): Checked {
  const [checked, setChecked] = useState<Checked>(null);
  useEffect(() => {
    setChecked(null);
    if (subject === "" || schema.trim() === "") return;
    const abort = new AbortController();
    const timer = setTimeout(async () => {
      const url = `${REGISTRY}compatibility/subjects/${path(subject)}/versions/latest?verbose=true`;
      try {
        const options = {
          method: "POST",
          body: { schema, schemaType },
          signal: abort.signal,
        } as const;
        setChecked(await request<CompatibilityCheck>(url, options));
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
  }, [subject, schema, schemaType]);
  return checked;
}

interface RegisterSchemaProps {
  /** The version that prefills the form. */
  readonly latest?: Schema;
  readonly onClose: () => void;
}

function CheckResult({ checked }: { readonly checked: Checked }) {
  const text = useText();
  return (
    <div className="plan" aria-live="polite">
      {checked instanceof RequestError && <ErrorNotice error={checked} />}
      {checked !== null && "is_compatible" in checked && (
        checked.is_compatible ? <p className="good">{text.compatible}</p> : (
          <>
            <p className="bad">{text.incompatible}</p>
            <ul>{checked.messages?.map((message, i) => <li key={i}>{message}</li>)}</ul>
          </>
        )
      )}
    </div>
  );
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
          rows={14}
          spellCheck={false}
          value={schema}
          onChange={(event) => onChange(event.target.value)}
          {...ids}
        />
      )}
    </Field>
  );
}

export function RegisterSchema({ latest, onClose }: RegisterSchemaProps) {
  const text = useText();
  const [subject, setSubject] = useState(latest?.subject ?? "");
  const [schema, setSchema] = useState(latest?.schema ?? "");
  const [type, setType] = useState<SchemaType>((latest?.schemaType ?? "AVRO") as SchemaType);
  const [error, setError] = useState<RequestError | null>(null);
  const checked = useCheck(subject, schema, type);
  const isCompatible = checked !== null && "is_compatible" in checked && checked.is_compatible;

  const register = async () => {
    if (!isCompatible) return;
    try {
      await request(subjectPath(subject, "versions"), {
        method: "POST",
        body: { schema, schemaType: type, references: latest?.references },
      });
      showToast(text.done(subject));
      void refresh(SUBJECTS);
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
      {latest === undefined && (
        <div className="columns">
          <TextField
            label={text.subject}
            hint={text.subjectHint}
            value={subject}
            onChange={setSubject}
            autoFocus
          />
          <SelectField<SchemaType>
            label={text.type}
            value={type}
            choices={plainChoices(SCHEMA_TYPES)}
            onChange={setType}
          />
        </div>
      )}
      <SchemaField schema={schema} onChange={setSchema} />
      <CheckResult checked={checked} />
      {error && <ErrorNotice error={error} />}
    </Dialog>
  );
}
