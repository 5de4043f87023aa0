/** What an import has written, skipped and rejected, and how to resume it. */
import type { ImportReport } from "../../../api/transfers.ts";
import { FILE_UNREADABLE, type ImportResult } from "../../data/file_import.ts";
import type { RequestError } from "../../data/request.ts";
import { useImportText } from "../../text/import.ts";
import { TextField } from "../../ui/field.tsx";
import { Callout, ErrorNotice, ServerNotice } from "../../ui/notice.tsx";

/** Messages name the API's query parameters. This replaces them with the labels of the dialog's fields. */
function useLabels(): (message: string) => string {
  const text = useImportText();
  const labels: Readonly<Record<string, string>> = {
    "encoding=": `“${text.encoding}”`,
    "separator=": `“${text.separator}”`,
    "columns=": `“${text.columns}”`,
    "table=true": `“${text.table}”`,
    "keyColumn=": `“${text.keyColumn}”`,
    "types=": `“${text.columnTypes}”`,
    "dialect=": `“${text.dialect}”`,
    "message=": `“${text.message}”`,
    "keyMessage=": `“${text.keyMessage}”`,
    "keepTimestamps=false": text.unchecked(text.keepTimestamps),
    "keepPartitions=true": text.setTo(text.partitions, text.keepPartitions),
    "keepPartitions=false": text.setTo(text.partitions, text.discardPartitions),
    "schema=": `“${text.valueSchema}”`,
  };
  return (message) => message.replace(/(?<=^|[ (])\w+=\w*/g, (name) => labels[name] ?? name);
}

export function ImportError({ error }: { readonly error: RequestError | null }) {
  const text = useImportText();
  const withLabels = useLabels();
  if (error === null) return null;
  if (error.code === FILE_UNREADABLE) return <Callout kind="bad">{text.fileUnreadable}</Callout>;
  if (error.message === "") return <ErrorNotice error={error} />;
  return <Callout kind="bad">{withLabels(error.message)}</Callout>;
}

/** The parts of a report that a preview and an outcome share. */
export function ImportNotes({ report }: { readonly report: ImportReport }) {
  const text = useImportText();
  const withLabels = useLabels();
  const { warnings, skipped, alreadyWritten, refused, problems } = report;
  return (
    <>
      {alreadyWritten > 0 && <p>{text.alreadyWritten(alreadyWritten)}</p>}
      {skipped > 0 && <p>{text.skipped(skipped)}</p>}
      {warnings.map((warning, index) => (
        <ServerNotice key={index} notice={{ ...warning, message: withLabels(warning.message) }} />
      ))}
      {refused > 0 && (
        <>
          <p className="warn">{text.rejected(refused)}</p>
          <ul className="rows scrollable" tabIndex={0}>
            {problems.map(({ line, message }, index) => (
              <li key={index} className="row-stacked">
                <strong>{text.lineNumber(line)}</strong> {withLabels(message)}
              </li>
            ))}
            {refused > problems.length && (
              <li className="muted">{text.moreRejected(refused - problems.length)}</li>
            )}
          </ul>
        </>
      )}
    </>
  );
}

interface ImportOutcomeProps {
  readonly result: ImportResult;
  readonly wasStopped: boolean;
}

export function ImportOutcome({ result, wasStopped }: ImportOutcomeProps) {
  const text = useImportText();
  const { report, error, isFinal } = result;
  const written = report?.written ?? 0;
  return (
    <>
      {!isFinal && <Callout kind="bad">{text.unknown(written)}</Callout>}
      {isFinal && (wasStopped ? <Callout>{text.stopped}</Callout> : <ImportError error={error} />)}
      {isFinal && <p role="status">{text.written(written)}</p>}
      {isFinal && report !== null && report.unconfirmed > 0 && (
        <>
          <p className="warn">{text.unconfirmed(report.unconfirmed)}</p>
          <ul className="rows scrollable" tabIndex={0}>
            {report.unconfirmedRanges.map(({ partition, records, firstLine, lastLine }, index) => (
              <li key={index}>{text.range(partition, records, firstLine, lastLine)}</li>
            ))}
          </ul>
        </>
      )}
      {report !== null && <ImportNotes report={report} />}
      {report?.resume && (
        <TextField
          label={text.resumeToken}
          hint={text.howToResume}
          value={report.resume}
          readOnly
          onChange={() => {}}
          onFocus={({ currentTarget }) => currentTarget.select()}
        />
      )}
    </>
  );
}
