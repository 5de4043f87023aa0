/** Labels and links that the schema pages share. */
import type { Subject, SubjectVersion } from "../../../api/schemas.ts";
import type { Schema } from "../../data/schemas.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { indentJson } from "../../ui/json.tsx";

export const useSchemasText = texts({
  schemas: "Schemas",
  subject: "Subject",
  type: "Type",
  version: "Version",
  compatibility: "Compatibility",
  inherited: "inherited",
  deleted: "soft-deleted",
  versionOf: (subject: string, version: number) => `${subject} version ${version}`,
}, {
  schemas: "Schema",
  subject: "Subject",
  type: "类型",
  version: "版本",
  compatibility: "兼容性",
  inherited: "继承",
  deleted: "已软删除",
  versionOf: (subject: string, version: number) => `${subject} 版本 ${version}`,
});

export function versionLink(subject: string, version: number): string {
  return linkTo(["schemas", subject, String(version)]);
}

/** The registry stores Avro and JSON Schema on one line. */
export function readableText({ schema, schemaType }: Schema): string {
  return schemaType === "PROTOBUF" ? schema : indentJson(schema);
}

export function DeletedTag() {
  return <span className="tag" data-kind="warn">{useSchemasText().deleted}</span>;
}

export function Level({ subject }: { readonly subject: Subject }) {
  const text = useSchemasText();
  return (
    <>
      {subject.compatibility}{" "}
      {subject.isCompatibilityInherited && <span className="tag">{text.inherited}</span>}
    </>
  );
}

export function VersionLinks({ versions }: { readonly versions: readonly SubjectVersion[] }) {
  const text = useSchemasText();
  return (
    <ul className="version-links">
      {versions.map(({ subject, version, isDeleted }, i) => (
        <li key={i}>
          <a href={versionLink(subject, version)}>{text.versionOf(subject, version)}</a>{" "}
          {isDeleted && <DeletedTag />}
        </li>
      ))}
    </ul>
  );
}
