/** Imports a record file in three steps: preview, upload, and a report if there were problems. */
import { useEffect, useRef, useState } from "react";
import type { ImportReport } from "../../../api/transfers.ts";
import {
  type ImportOptions,
  type ImportResult,
  previewImport,
  runImport,
} from "../../data/file_import.ts";
import { useImportText } from "../../text/import.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Field } from "../../ui/field.tsx";
import { showToast } from "../../ui/toast.tsx";
import { CommonImportOptions, MoreImportOptions } from "./import_options.tsx";
import { ImportPreview } from "./import_preview.tsx";
import { ImportOutcome } from "./import_report.tsx";

/** The preview waits this long for further changes to the options. */
const PREVIEW_DELAY_MS = 150;

interface Preview {
  readonly file: File;
  readonly options: ImportOptions;
  readonly result: ImportResult;
}

/** Returns the latest preview of the file, which may still be for other options. */
function usePreview(topic: string, file: File | null, options: ImportOptions): Preview | null {
  const [preview, setPreview] = useState<Preview | null>(null);
  useEffect(() => {
    if (file === null) return;
    const abort = new AbortController();
    const timer = setTimeout(async () => {
      const result = await previewImport(topic, file, options, abort.signal);
      if (!abort.signal.aborted) setPreview({ file, options, result });
    }, PREVIEW_DELAY_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [topic, file, options]);
  return preview?.file === file ? preview : null;
}

interface StepProps {
  readonly topic: string;
  readonly onClose: () => void;
}

interface FormProps extends StepProps {
  readonly file: File | null;
  readonly options: ImportOptions;
  readonly onFile: (file: File | null) => void;
  readonly onOptions: (options: ImportOptions) => void;
  readonly onStart: (file: File) => void;
}

function ImportForm({ topic, file, options, onFile, onOptions, onStart, onClose }: FormProps) {
  const text = useImportText();
  const preview = usePreview(topic, file, options);
  const isCurrent = preview?.options === options;
  const canStart = file !== null && isCurrent && preview.result.error === null;
  const report = preview?.result.report ?? null;
  const change = (changes: ImportOptions) => onOptions({ ...options, ...changes });
  return (
    <Dialog
      title={text.title(topic)}
      description={text.description}
      isWide
      onClose={onClose}
      onSubmit={() => canStart && onStart(file)}
      footer={
        <>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind="primary" disabled={!canStart}>{text.import}</Button>
        </>
      }
    >
      <Field label={text.file}>
        {(ids) => <FileInput file={file} onChange={onFile} {...ids} />}
      </Field>
      <CommonImportOptions options={options} report={report} onChange={change} />
      <section
        className="plan import-preview"
        aria-label={text.preview}
        aria-busy={file !== null && !isCurrent}
      >
        <h3>{text.preview}</h3>
        {preview === null
          ? <p className="muted">{file === null ? text.chooseFile : text.reading}</p>
          : <ImportPreview result={preview.result} size={preview.file.size} onChange={change} />}
      </section>
      <MoreImportOptions options={options} report={report} onChange={change} />
    </Dialog>
  );
}

interface FileInputProps {
  readonly id: string;
  readonly file: File | null;
  readonly onChange: (file: File | null) => void;
}

function FileInput({ id, file, onChange }: FileInputProps) {
  const show = (input: HTMLInputElement | null) => {
    if (input === null || file === null || input.files?.length) return;
    const transfer = new DataTransfer();
    transfer.items.add(file);
    input.files = transfer.files;
  };
  return (
    <input
      id={id}
      ref={show}
      className="input"
      type="file"
      // Without this, browsers report no change if the user edits a file and chooses it again.
      onClick={({ currentTarget }) => {
        currentTarget.value = "";
        onChange(null);
      }}
      onChange={({ currentTarget: { files } }) => onChange(files?.[0] ?? null)}
    />
  );
}

interface Upload {
  readonly size: number;
  readonly progress: ImportReport | null;
  readonly isStopping: boolean;
}

/** Closing this dialog stops the import, so that the user sees what was written. */
function ImportUpload({ topic, upload, onClose }: StepProps & { readonly upload: Upload }) {
  const text = useImportText();
  const { size, progress, isStopping } = upload;
  return (
    <Dialog
      title={text.title(topic)}
      isWide
      onClose={onClose}
      footer={
        <Button onClick={onClose} disabled={isStopping}>
          {isStopping ? text.stopping : text.stop}
        </Button>
      }
    >
      <progress
        className="import-progress"
        aria-label={text.progress}
        max={size}
        value={progress?.bytesRead}
      />
      <p>
        {progress?.dryRun ? text.checked(progress.records) : text.written(progress?.written ?? 0)}
      </p>
    </Dialog>
  );
}

interface Outcome {
  readonly topic: string;
  readonly options: ImportOptions;
  readonly result: ImportResult;
  readonly wasStopped: boolean;
}

/** Navigating away stops an import. Its outcome is shown the next time that the dialog opens for the topic. */
let unseenOutcome: Outcome | null = null;

function isComplete({ report, error, isFinal }: ImportResult): boolean {
  return isFinal && error === null && report?.refused === 0;
}

function useImport(topic: string, onComplete: (written: number) => void, onEnd: () => void) {
  const [upload, setUpload] = useState<Upload | null>(null);
  const [outcome, setOutcome] = useState(unseenOutcome?.topic === topic ? unseenOutcome : null);
  const abort = useRef<AbortController | null>(null);
  useEffect(() => () => abort.current?.abort(), []);
  useEffect(() => {
    if (unseenOutcome === outcome) unseenOutcome = null;
  }, [outcome]);
  const update = (changes: Partial<Upload>) => setUpload((last) => last && { ...last, ...changes });
  const start = async (file: File, options: ImportOptions) => {
    const controller = abort.current = new AbortController();
    const { signal } = controller;
    addEventListener("beforeunload", (event) => event.preventDefault(), { signal });
    setUpload({ size: file.size, progress: null, isStopping: false });
    const result = await runImport(
      topic,
      file,
      options,
      signal,
      (progress) => update({ progress }),
    );
    const wasStopped = signal.aborted;
    controller.abort();
    setUpload(null);
    onEnd();
    const { report } = result;
    if (isComplete(result) && report?.warnings.length === 0) return onComplete(report.written);
    setOutcome(unseenOutcome = { topic, options, result, wasStopped });
  };
  const stop = () => {
    update({ isStopping: true });
    abort.current?.abort();
  };
  return { upload, outcome, start, stop, dismiss: () => setOutcome(null) };
}

interface ImportRecordsProps extends StepProps {
  readonly onDone: () => void;
}

export function ImportRecords({ topic, onClose, onDone }: ImportRecordsProps) {
  const text = useImportText();
  const [file, setFile] = useState<File | null>(null);
  const [options, setOptions] = useState<ImportOptions>({});
  const { upload, outcome, start, stop, dismiss } = useImport(topic, (written) => {
    showToast(text.written(written));
    onClose();
  }, onDone);
  if (upload !== null) return <ImportUpload topic={topic} upload={upload} onClose={stop} />;
  if (outcome === null) {
    return (
      <ImportForm
        topic={topic}
        file={file}
        options={options}
        onFile={(file) => {
          setFile(file);
          // A legacy encoding accepts any bytes, so it would garble a UTF-8 file without an error.
          setOptions({ ...options, encoding: undefined });
        }}
        onOptions={setOptions}
        onStart={(file) => void start(file, options)}
        onClose={onClose}
      />
    );
  }
  const resume = () => {
    const { options, result } = outcome;
    setOptions({ ...options, resume: result.report?.resume ?? options.resume });
    dismiss();
  };
  return (
    <Dialog
      title={text.title(topic)}
      isWide
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>{text.close}</Button>
          {!isComplete(outcome.result) && (
            <Button kind="primary" onClick={resume}>{text.resume}</Button>
          )}
        </>
      }
    >
      <ImportOutcome result={outcome.result} wasStopped={outcome.wasStopped} />
    </Dialog>
  );
}
