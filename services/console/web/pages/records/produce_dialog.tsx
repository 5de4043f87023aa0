/** The produce dialog, for a new record or an edited copy of an existing one. */
import { useState } from "react";
import type {
  ContentPreview,
  NewRecord,
  Produced,
  Record,
  RecordPreview,
} from "../../../api/records.ts";
import { type Change, sendAll, usePlan } from "../../data/change.ts";
import { useUncached } from "../../data/uncached.ts";
import { path, type RequestError } from "../../data/request.ts";
import { SUBJECTS } from "../../data/schemas.ts";
import { bytes } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { type HeaderEdit, initialHeaders, isBlank, newHeaders, schemaHeaderOf } from "./edits.ts";
import { recordKey } from "./filter.ts";
import { HeadersEditor } from "./headers_editor.tsx";
import { PartEditor } from "./part_editor.tsx";
import { usePart } from "./use_part.ts";
import { useProduceText } from "./produce_text.ts";

export interface Draft {
  /**
   * The record to produce again. The dialog fetches it in full, even if the list has truncated it.
   */
  readonly source?: NewRecord["source"];
}

interface ProduceDialogProps {
  readonly topic: string;
  readonly partitions?: number;
  readonly draft: Draft;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

function Preview(
  { preview, source }: { readonly preview: RecordPreview; readonly source: Record | null },
) {
  const text = useProduceText();
  const describe = ({ size, schema, isOriginal }: ContentPreview) =>
    [
      bytes(size),
      schema && text.schemaId(schema.type, schema.id),
      schema?.message,
      isOriginal && text.original,
    ].filter(Boolean).join(", ");
  const { partition, key, value, headerNames } = preview;
  const hasMoved = source !== null && partition !== null && partition !== source.partition;
  return (
    <dl className="properties">
      <dt>{text.key}</dt>
      <dd>{key ? describe(key) : text.nullKey}</dd>
      <dt>{text.value}</dt>
      <dd>{value ? describe(value) : text.nullValue}</dd>
      {headerNames.length > 0 && (
        <>
          <dt>{text.headers}</dt>
          <dd className="clipped">{headerNames.join(", ")}</dd>
        </>
      )}
      <dt>{text.partition}</dt>
      <dd>
        {hasMoved
          ? text.otherPartition(partition, source.partition)
          : partition ?? text.anyPartition}
      </dd>
    </dl>
  );
}

/** The name of the form field that an error belongs to, and the message without the field's path. */
function fieldErrorOf(error: RequestError | null) {
  const name = /^records\.0\.(key|value|headers)\b/.exec(error?.field ?? "")?.[1];
  return name === undefined ? null : { name, message: error!.message.replace(/^records\S+ /, "") };
}

/** The form's fields, and the record that they describe. */
function useRecordFields(topic: string, draft: Draft, source: Record | null) {
  const subjects = useUncached<string[]>(SUBJECTS);
  const key = usePart(topic, "key", source, subjects.data);
  const value = usePart(topic, "value", source, subjects.data);
  const originals = source?.headers ?? [];
  const [headers, setHeaders] = useState<readonly HeaderEdit[]>(() => initialHeaders(originals));
  const [partition, setPartition] = useState("");
  const isReplaced = ({ sourceIndex }: HeaderEdit) =>
    sourceIndex !== undefined &&
    [key, value].some(({ part, isUnchanged, edit: { format } }) =>
      !isUnchanged && format !== "hex" && format !== "base64" &&
      originals[sourceIndex].name === schemaHeaderOf(part)
    );
  const record: NewRecord = {
    source: draft.source,
    key: key.content,
    value: value.content,
    headers: newHeaders(headers.filter((each) => !isBlank(each) && !isReplaced(each)), originals),
    partition: partition === "" ? undefined : Number(partition),
  };
  const headerList = { headers, originals, isReplaced, onChange: setHeaders };
  return { subjects, key, value, headerList, partition, setPartition, record };
}

/** Validates the record with a dry run once it `isComplete`, and produces it. */
function useProduce(topic: string, record: NewRecord, isComplete: boolean, onDone: () => void) {
  const text = useProduceText();
  const [isSending, setSending] = useState(false);
  const [failure, setFailure] = useState<{ body: string; error: RequestError } | null>(null);
  const change: Change | null = isComplete
    ? { method: "POST", path: path("topics", topic, "records"), body: { records: [record] } }
    : null;
  const plan = usePlan<Produced>(change && [change]);
  const outcome = change && plan.outcomes?.[0];
  const preview = outcome?.response?.previews?.[0];
  const hasFailed = failure !== null && failure.body === JSON.stringify(record);
  const error = (hasFailed ? failure.error : outcome?.error) ?? null;
  const fieldError = fieldErrorOf(error);
  const errorForField = (name: string) => fieldError?.name === name ? fieldError.message : null;

  // The server repeats every check of the dry run, so there is no need to wait for it.
  const canSend = change !== null && !isSending &&
    !(plan.isCurrent && fieldErrorOf(outcome?.error ?? null));
  const produce = async () => {
    if (!canSend) return;
    setSending(true);
    const [{ response, error }] = await sendAll<Produced>([change], { dryRun: false })
      .finally(() => setSending(false));
    if (error !== null) return setFailure({ body: JSON.stringify(record), error });
    const [at] = response.records;
    showToast(text.produced(at.partition, at.offset), {
      to: linkTo(["topics", topic, "messages"], { record: recordKey(at) }),
      text: text.show,
    });
    onDone();
  };
  return {
    isCurrent: plan.isCurrent,
    preview,
    error,
    fieldError,
    errorIn: errorForField,
    canSend,
    produce,
  };
}

function ProduceForm(props: ProduceDialogProps & { readonly source: Record | null }) {
  const { topic, partitions = 1, draft, source, onClose, onDone } = props;
  const text = useProduceText();
  const fields = useRecordFields(topic, draft, source);
  const { subjects, key, value, headerList, partition, setPartition, record } = fields;
  const isComplete = key.isReady && value.isReady;
  const submission = useProduce(topic, record, isComplete, onDone);
  const { isCurrent, preview, error, fieldError, errorIn: errorForField, canSend, produce } =
    submission;

  return (
    <Dialog
      title={text.title(topic)}
      isWide
      onClose={onClose}
      onSubmit={() => void produce()}
      footer={
        <>
          <section
            className="plan produce-preview"
            aria-label={text.preview}
            aria-live="polite"
            aria-busy={!isCurrent}
            tabIndex={0}
          >
            {fieldError
              ? <span className="field-error">{text.invalid}</span>
              : error
              ? <ErrorNotice error={error} />
              : preview
              ? <Preview preview={preview} source={source} />
              : <span className="muted">{isComplete ? text.loading : text.incomplete}</span>}
          </section>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind="primary" disabled={!canSend}>
            {value.edit.format === "null" ? text.produceTombstone : text.produce}
          </Button>
        </>
      }
    >
      {subjects.error && (
        <Callout action={<Button small onClick={subjects.reload}>{text.retry}</Button>}>
          {text.registryDown(subjects.error.message)}
        </Callout>
      )}
      {[key, value].map((state) => (
        <PartEditor
          key={state.part}
          state={state}
          subjects={subjects.data}
          preview={preview?.[state.part]}
          error={errorForField(state.part)}
          onSubmit={() => void produce()}
        />
      ))}
      <HeadersEditor {...headerList} error={errorForField("headers")} />
      {partitions > 1 && (
        <TextField
          label={text.partition}
          className="input input-partitions"
          inputMode="numeric"
          placeholder={text.auto}
          value={partition}
          onChange={(input) => setPartition(input.replace(/\D/g, ""))}
        />
      )}
    </Dialog>
  );
}

export function ProduceDialog(props: ProduceDialogProps) {
  const { topic, draft: { source }, onClose } = props;
  const text = useProduceText();
  const { data, error, reload } = useUncached<Record>(
    source ? path("topics", topic, "records", source.partition, source.offset) : null,
  );
  if (!source || data) return <ProduceForm {...props} source={data ?? null} />;
  if (error === null) return null;
  return (
    <Dialog title={text.title(topic)} onClose={onClose}>
      <ErrorNotice error={error} onRetry={reload} />
    </Dialog>
  );
}
