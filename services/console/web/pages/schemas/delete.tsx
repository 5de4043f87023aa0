/** Deletes a subject or one version: softly if it is active, and permanently if it is soft-deleted. */
import { useState } from "react";
import type { SubjectDeleted, SubjectDetails, SubjectVersion } from "../../../api/schemas.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path, withQuery } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { showToast } from "../../ui/toast.tsx";
import { useSchemasText, VersionLinks } from "./parts.tsx";

const useText = texts({
  title: (name: string) => `Delete ${name}?`,
  permanentTitle: (name: string) => `Permanently delete ${name}?`,
  description: "This is a soft delete: consumers can still read existing records.",
  permanentDescription: "This cannot be undone.",
  versions: (n: number, list: string) => `Deletes ${n === 1 ? "version" : "versions"} ${list}.`,
  topic: (topic: string) =>
    `The topic ${topic} uses this subject. Its producers may fail, or register the schema again.`,
  permanentTopic: (topic: string) => `The topic ${topic} uses this subject.`,
  lostIds: (n: number, list: string) =>
    `Records written with schema ${n === 1 ? "ID" : "IDs"} ${list} can no longer be deserialized.`,
  keptIds: "Existing records stay readable, because other subjects have the same schema IDs.",
  confirm: (subject: string) => `Type ${subject} to confirm`,
  delete: "Delete",
  deletePermanently: "Delete permanently",
  done: (n: number) => `${pluralize(n, "version")} deleted.`,
  blocked: (name: string) => `Cannot delete ${name}`,
  referenced: "These schemas reference it. Delete them first:",
  permanentlyReferenced: "These schemas reference it. Permanently delete them first:",
  close: "Close",
}, {
  title: (name: string) => `删除 ${name}？`,
  permanentTitle: (name: string) => `永久删除 ${name}？`,
  description: "这是软删除：消费者仍可读取已有消息。",
  permanentDescription: "此操作无法撤销。",
  versions: (_: number, list: string) => `将删除版本 ${list}。`,
  topic: (topic: string) =>
    `主题 ${topic} 使用此 Subject，其生产者可能会报错，或重新注册该 Schema。`,
  permanentTopic: (topic: string) => `主题 ${topic} 使用此 Subject。`,
  lostIds: (_: number, list: string) => `使用 Schema ID ${list} 写入的消息将无法反序列化。`,
  keptIds: "其他 Subject 拥有相同的 Schema ID，已有消息仍可读取。",
  confirm: (subject: string) => `输入 ${subject} 以确认`,
  delete: "删除",
  deletePermanently: "永久删除",
  done: (n: number) => `已删除 ${n} 个版本。`,
  blocked: (name: string) => `无法删除 ${name}`,
  referenced: "以下 Schema 引用了它，请先删除这些 Schema：",
  permanentlyReferenced: "以下 Schema 引用了它，请先永久删除这些 Schema：",
  close: "关闭",
});

/** At most this many versions, IDs or referencing schemas are listed. */
const LISTED_MAX = 20;

export interface Deletion {
  /** Undefined for the whole subject. */
  readonly version?: number;
  readonly permanent: boolean;
}

interface DeleteSchemaProps {
  readonly subject: SubjectDetails;
  readonly deletion: Deletion;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

function listOf(numbers: readonly number[]): string {
  return numbers.slice(0, LISTED_MAX).join(", ") + (numbers.length > LISTED_MAX ? ", …" : "");
}

function blockersOf({ subject, versions }: SubjectDetails, deletion: Deletion): SubjectVersion[] {
  const { version: only, permanent } = deletion;
  const blockers = versions.filter(({ version }) => (only ?? version) === version)
    .flatMap(({ referencedBy }) => referencedBy)
    .filter((each) => (permanent || !each.isDeleted) && (only || each.subject !== subject));
  return [...new Map(blockers.map((each) => [`${each.version} ${each.subject}`, each])).values()];
}

function Preview(
  { result, permanent }: { readonly result: SubjectDeleted; readonly permanent: boolean },
) {
  const text = useText();
  const { versions, topic, lostIds } = result;
  return (
    <div className="stack-small">
      <p>{text.versions(versions.length, listOf(versions))}</p>
      {topic !== null && <p>{(permanent ? text.permanentTopic : text.topic)(topic)}</p>}
      {lostIds.length > 0
        ? <p className="bad">{text.lostIds(lostIds.length, listOf(lostIds))}</p>
        : permanent && <p>{text.keptIds}</p>}
    </div>
  );
}

export function DeleteSchema({ subject, deletion, onClose, onDone }: DeleteSchemaProps) {
  const text = useText();
  const { versionOf } = useSchemasText();
  const [typed, setTyped] = useState("");
  const { version, permanent } = deletion;
  const name = version === undefined ? subject.subject : versionOf(subject.subject, version);
  const blockers = blockersOf(subject, deletion);
  const url = withQuery(path("subjects", subject.subject), { version, permanent });
  const changes: Change[] | null = blockers.length > 0 ? null : [{ method: "DELETE", path: url }];
  const plan = usePlan<SubjectDeleted>(changes);
  if (changes === null) {
    const footer = <Button onClick={onClose}>{text.close}</Button>;
    return (
      <Dialog title={text.blocked(name)} onClose={onClose} footer={footer}>
        <p>{permanent ? text.permanentlyReferenced : text.referenced}</p>
        <VersionLinks versions={blockers.slice(0, LISTED_MAX)} />
      </Dialog>
    );
  }
  return (
    <ChangeDialog
      title={(permanent ? text.permanentTitle : text.title)(name)}
      description={permanent ? text.permanentDescription : text.description}
      changes={changes}
      plan={plan}
      action={permanent ? text.deletePermanently : text.delete}
      isDangerous
      canApply={() => !permanent || typed.trim() === subject.subject.trim()}
      form={permanent && (
        <TextField
          label={text.confirm(subject.subject)}
          value={typed}
          onChange={setTyped}
          autoFocus
        />
      )}
      onClose={onClose}
      onDone={([{ versions }]) => {
        showToast(text.done(versions.length));
        onDone();
      }}
    >
      {([result]) => <Preview result={result} permanent={permanent} />}
    </ChangeDialog>
  );
}
