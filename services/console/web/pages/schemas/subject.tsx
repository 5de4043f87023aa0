/** One subject with its versions. */
import { useState } from "react";
import { useCan } from "../../data/me.ts";
import { path, REGISTRY, request, RequestError } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { type Compatibility, type Schema, subjectPath, SUBJECTS } from "../../data/schemas.ts";
import { go, linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { JsonText } from "../../ui/json.tsx";
import { Problem } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { say } from "../../ui/said.tsx";
import { plainChoices, Select } from "../../ui/select.tsx";
import { RegisterSchema } from "./register.tsx";

const useText = texts({
  schemas: "Schemas",
  version: "Version",
  id: (id: number) => `id ${id}`,
  rule: "New versions must be",
  add: "New version",
  references: "Uses",
  ruleSet: "The rule is changed.",
}, {
  schemas: "模式",
  version: "版本",
  id: (id: number) => `ID ${id}`,
  rule: "新版本要求",
  add: "新版本",
  references: "引用",
  ruleSet: "规则已修改。",
});

const RULES = [
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
  "NONE",
];

/** The subject's compatibility level, or the global one if it has none. */
function useCompatibility(name: string) {
  const text = useText();
  const [failed, setFailed] = useState<RequestError | null>(null);
  const ruleUrl = `${REGISTRY}config/${path(name)}`;
  const rule = useResource<Compatibility>(`${ruleUrl}?defaultToGlobal=true`);
  const setRule = async (compatibility: string) => {
    try {
      await request(ruleUrl, { method: "PUT", body: { compatibility } });
      setFailed(null);
      say(text.ruleSet);
      await refresh(ruleUrl);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setFailed(error);
    }
  };
  return { level: rule.data?.compatibilityLevel, setLevel: setRule, error: failed };
}

function SchemaView({ schema }: { readonly schema: Schema }) {
  const text = useText();
  return (
    <>
      <pre className="code">
            {schema.schemaType === "PROTOBUF" ? schema.schema : <JsonText json={schema.schema} />}
      </pre>
      {schema.references && schema.references.length > 0 && (
        <p>
          {text.references}{" "}
          {schema.references.map(({ subject, version }) => (
            <a key={subject} href={linkTo(["schemas", subject, String(version)])}>
              {subject} {version}
              {" "}
            </a>
          ))}
        </p>
      )}
    </>
  );
}

export function SubjectPage(
  { name, version }: { readonly name: string; readonly version?: string },
) {
  const text = useText();
  const canWrite = useCan("write");
  const [isAdding, setAdding] = useState(false);
  const versions = useResource<readonly number[]>(subjectPath(name, "versions"));
  const shown = useResource<Schema>(subjectPath(name, "versions", version ?? "latest"), {
    keepsLast: true,
  });
  const { level, setLevel, error: levelError } = useCompatibility(name);
  const schema = shown.data;
  const error = versions.error ?? shown.error ?? levelError;
  return (
    <Page
      title={name}
      crumb={<a href="#/schemas">{text.schemas}</a>}
      facts={<span>{schema ? `${schema.schemaType ?? "AVRO"}, ${text.id(schema.id)}` : " "}</span>}
      actions={canWrite && schema && (
        <Button kind="main" icon="add" onClick={() => setAdding(true)}>{text.add}</Button>
      )}
    >
      <div className="bar">
        {schema && versions.data && (
          <Select
            label={text.version}
            value={String(schema.version)}
            choices={plainChoices(versions.data.toReversed().map(String))}
            onChange={(version) => go(linkTo(["schemas", name, version]))}
          />
        )}
        {level && (canWrite
          ? (
            <Select
              label={text.rule}
              value={level}
              choices={plainChoices(RULES)}
              onChange={(level) => void setLevel(level)}
            />
          )
          : <span className="muted">{text.rule} {level}</span>)}
      </div>
      <div className="page-body stack">
        {error && <Problem error={error} />}
        {schema && <SchemaView schema={schema} />}
      </div>
      {isAdding && (
        <RegisterSchema
          latest={schema}
          onClose={() => {
            setAdding(false);
            void refresh(SUBJECTS);
          }}
        />
      )}
    </Page>
  );
}
