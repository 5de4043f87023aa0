/** Registers a schema, once it is seen that it fits those before it. */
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
import { go, linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Field, SelectField, TextField } from "../../ui/field.tsx";
import { Problem } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { plainChoices } from "../../ui/select.tsx";

const useText = texts({
  title: "New schema",
  version: (name: string) => `New version of ${name}`,
  subject: "Subject",
  subjectHint: "Usually the topic's name with -value or -key",
  type: "Type",
  schema: "Schema",
  fits: "It fits what is there.",
  wrong: "It does not fit the version before it:",
  register: "Register",
  cancel: "Cancel",
  done: (name: string) => `${name} has the new version.`,
}, {
  title: "新建模式",
  version: (name: string) => `${name} 的新版本`,
  subject: "主体",
  subjectHint: "通常是主题名加 -value 或 -key",
  type: "类型",
  schema: "模式",
  fits: "与已有版本兼容。",
  wrong: "与上一个版本不兼容：",
  register: "注册",
  cancel: "取消",
  done: (name: string) => `${name} 已有新版本。`,
});

interface Check {
  readonly is_compatible: boolean;
  readonly messages?: readonly string[];
}

type Checked = Check | RequestError | null;

/** How long somebody may pause while he writes, in milliseconds. */
const PAUSE_MS = 400;

/** Asks whether a schema fits, whenever it changes. */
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
        setChecked(await request<Check>(url, options));
      } catch (error) {
        if (abort.signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setChecked(error);
      }
    }, PAUSE_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [subject, schema, schemaType]);
  return checked;
}

interface RegisterSchemaProps {
  /** The version that a new one begins with. */
  readonly latest?: Schema;
  readonly onClose: () => void;
}

function CheckResult({ checked }: { readonly checked: Checked }) {
  const text = useText();
  return (
    <div className="plan" aria-live="polite">
      {checked instanceof RequestError && <Problem error={checked} />}
      {checked !== null && "is_compatible" in checked && (
        checked.is_compatible ? <p className="good">{text.fits}</p> : (
          <>
            <p className="bad">{text.wrong}</p>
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
  const isGood = checked !== null && "is_compatible" in checked && checked.is_compatible;

  const register = async () => {
    if (!isGood) return;
    try {
      await request(subjectPath(subject, "versions"), {
        method: "POST",
        body: { schema, schemaType: type, references: latest?.references },
      });
      say(text.done(subject));
      void refresh(SUBJECTS);
      onClose();
      go(linkTo(["schemas", subject]));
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
      foot={
        <>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind="main" disabled={!isGood}>{text.register}</Button>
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
      {error && <Problem error={error} />}
    </Dialog>
  );
}
