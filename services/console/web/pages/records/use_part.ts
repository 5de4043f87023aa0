/** The key or the value in the produce dialog: what the user entered, and the schema that it resolves to. */
import { useMemo, useState } from "react";
import type {
  Content,
  NewContent,
  Record,
  RecordPart,
  SchemaMessages,
} from "../../../api/records.ts";
import { useUncached } from "../../data/uncached.ts";
import { path, type RequestError, withQuery } from "../../data/request.ts";
import { type Schema, subjectPath } from "../../data/schemas.ts";
import {
  type Edit,
  type Format,
  initialEdit,
  isUnedited,
  originalText,
  plainContent,
} from "./edits.ts";

export interface PartState {
  readonly part: RecordPart;
  readonly edit: Edit;
  /** Undefined for a new record. */
  readonly original: Content | null | undefined;
  /** Whether the original bytes will be written. */
  readonly isUnchanged: boolean;
  /** The topic's subject for this part, if it is registered. */
  readonly topicSubject: string | null;
  readonly isKnownSubject: boolean;
  readonly versions: readonly number[];
  readonly messages: readonly string[];
  readonly schemaError: RequestError | null;
  /** The path that returns example data. Null until the schema is known. */
  readonly examplePath: string | null;
  /** Whether `content` is complete. */
  readonly isReady: boolean;
  /** Undefined if the original is kept. */
  readonly content: NewContent | null | undefined;
  readonly change: (change: Partial<Edit>) => void;
  readonly setFormat: (format: Format) => void;
  readonly revert: () => void;
  readonly reloadSchema: () => void;
}

function useSchema({ format, schema }: Edit, isKnown: boolean, original?: Content | null) {
  const { subject, version } = schema;
  const usesSchema = format === "schema";
  const versions = useUncached<number[]>(
    usesSchema && isKnown ? subjectPath(subject, "versions") : null,
  );
  const isOriginal = version === "original";
  const chosen = useUncached<Schema>(
    usesSchema && isKnown && !isOriginal ? subjectPath(subject, "versions", version) : null,
  );
  const id = isOriginal ? original?.schema?.id : chosen.data?.id;
  const isProtobuf = (isOriginal ? original?.schema?.type : chosen.data?.schemaType) === "PROTOBUF";
  const messages = useUncached<SchemaMessages>(
    usesSchema && isProtobuf ? withQuery(path("schemas", id!, "messages"), { subject }) : null,
  );
  return {
    id,
    isProtobuf,
    versions: versions.data ?? [],
    messages: messages.data?.messages ?? [],
    error: usesSchema ? chosen.error ?? versions.error ?? messages.error : null,
    reload: () => [versions, chosen, messages].forEach(({ reload }) => reload()),
  };
}

/** `subjects` is undefined while the registry has not been read; there is no default format then. */
export function usePart(
  topic: string,
  part: RecordPart,
  source: Record | null,
  subjects: readonly string[] | undefined,
): PartState {
  const original = source?.[part];
  const [initial] = useState(() => initialEdit(topic, part, original, source?.headers ?? []));
  const [entered, setEntered] = useState(initial);
  const topicSubject = subjects?.find((subject) => subject === `${topic}-${part}`) ?? null;
  const defaultFormat = subjects === undefined ? null : topicSubject === null ? "text" : "schema";
  const edit = { ...entered, format: entered.format ?? defaultFormat };
  const { format, text, schema: choice } = edit;
  const isKnownSubject = subjects?.includes(choice.subject) === true;
  const schema = useSchema(edit, isKnownSubject, original);
  const isUnchanged = useMemo(
    () => original !== undefined && isUnedited(entered, initial, original),
    [entered],
  );

  const message = schema.isProtobuf ? choice.message ?? schema.messages[0] : undefined;
  const contentOf = (): NewContent | null | undefined => {
    if (format === "null") return null;
    const isBinary = format === "hex" || format === "base64";
    if (part === "key" && text === "" && !isBinary) return null;
    if (format === null) return undefined;
    if (format !== "text" && !isBinary && text.trim() === "") return undefined;
    if (format !== "schema") return plainContent(format, text, original);
    if (schema.id === undefined) return undefined;
    return {
      encoding: "schema",
      data: text,
      schemaId: schema.id,
      subject: choice.subject,
      message,
      schemaIdIn: choice.idIn,
    };
  };
  const content = isUnchanged ? undefined : contentOf();
  const change = (change: Partial<Edit>) => setEntered((before) => ({ ...before, ...change }));
  return {
    part,
    edit,
    original,
    isUnchanged,
    topicSubject,
    isKnownSubject,
    content,
    change,
    versions: schema.versions,
    messages: schema.messages,
    schemaError: schema.error,
    examplePath: format === "schema" && schema.id !== undefined
      ? withQuery(path("schemas", schema.id, "example"), { subject: choice.subject, message })
      : null,
    isReady: isUnchanged || content !== undefined,
    setFormat: (format) =>
      change({
        format,
        text: (isUnchanged && original ? originalText(original, format) : null) ?? text,
      }),
    revert: () => setEntered(initial),
    reloadSchema: schema.reload,
  };
}
