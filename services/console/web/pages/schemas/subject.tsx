/** A subject's page, with its versions. */
import { useState } from "react";
import { useHasRole } from "../../data/me.ts";
import { path, REGISTRY, request, RequestError } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { type Compatibility, type Schema, subjectPath, SUBJECTS } from "../../data/schemas.ts";
import { linkTo, navigate } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { JsonText } from "../../ui/json.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { showToast } from "../../ui/toast.tsx";
import { plainChoices, Select } from "../../ui/select.tsx";
import { RegisterSchema } from "./register.tsx";

const useText = texts({
  schemas: "Schemas",
  version: "Version",
  id: (id: number) => `ID ${id}`,
  compatibility: "Compatibility",
  add: "Register version",
  references: "References:",
  compatibilityUpdated: "Compatibility level updated.",
}, {
  schemas: "Schema",
  version: "版本",
  id: (id: number) => `ID ${id}`,
  compatibility: "兼容性",
  add: "注册新版本",
  references: "引用：",
  compatibilityUpdated: "兼容性级别已更新。",
});

const COMPATIBILITY_LEVELS = [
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
  const [updateError, setUpdateError] = useState<RequestError | null>(null);
  const configUrl = `${REGISTRY}config/${path(name)}`;
  const config = useResource<Compatibility>(`${configUrl}?defaultToGlobal=true`);
  const setLevel = async (compatibility: string) => {
    try {
      await request(configUrl, { method: "PUT", body: { compatibility } });
      setUpdateError(null);
      showToast(text.compatibilityUpdated);
      await refresh(configUrl);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setUpdateError(error);
    }
  };
  return { level: config.data?.compatibilityLevel, setLevel, error: updateError };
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
  const canWrite = useHasRole("write");
  const [isAdding, setAdding] = useState(false);
  const versions = useResource<readonly number[]>(subjectPath(name, "versions"));
  const selectedSchema = useResource<Schema>(subjectPath(name, "versions", version ?? "latest"), {
    keepPrevious: true,
  });
  const { level, setLevel, error: levelError } = useCompatibility(name);
  const schema = selectedSchema.data;
  const error = versions.error ?? selectedSchema.error ?? levelError;
  return (
    <Page
      title={name}
      breadcrumb={<a href="#/schemas">{text.schemas}</a>}
      summary={
        <span>{schema ? `${schema.schemaType ?? "AVRO"}, ${text.id(schema.id)}` : " "}</span>
      }
      actions={canWrite && schema && (
        <Button
          kind="primary"
          icon="add"
          onClick={() => setAdding(true)}
        >
          {text.add}
        </Button>
      )}
    >
      <div className="bar">
        {schema && versions.data && (
          <Select
            label={text.version}
            value={String(schema.version)}
            choices={plainChoices(versions.data.toReversed().map(String))}
            onChange={(version) => navigate(linkTo(["schemas", name, version]))}
          />
        )}
        {level && (canWrite
          ? (
            <Select
              label={text.compatibility}
              value={level}
              choices={plainChoices(COMPATIBILITY_LEVELS)}
              onChange={(level) => void setLevel(level)}
            />
          )
          : <span className="muted">{text.compatibility} {level}</span>)}
      </div>
      <div className="page-body stack">
        {error && <ErrorNotice error={error} />}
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
