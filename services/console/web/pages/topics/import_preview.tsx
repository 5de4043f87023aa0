/** The dry run of an import: what was detected, the first records, and fixes for a file that cannot be read. */
import type { FileProblem, ImportReport, PreviewRecord } from "../../../api/transfers.ts";
import {
  type ImportOptions,
  type ImportResult,
  PREVIEW_BYTES_MAX,
} from "../../data/file_import.ts";
import { bytes } from "../../format.ts";
import { useImportText } from "../../text/import.ts";
import { Button } from "../../ui/button.tsx";
import { Callout } from "../../ui/notice.tsx";
import { ImportError, ImportNotes } from "./import_report.tsx";

const FORMAT_NAMES = { csv: "CSV", jsonl: "JSON Lines", json: "JSON" } as const;

function Cell({ content, ifNull }: { content: PreviewRecord["value"]; ifNull: string }) {
  const text = useImportText();
  if (content === null) return <em className="muted">{ifNull}</em>;
  const { encoding, data, truncated, schemaId } = content;
  if (data === "") return <em className="muted">{text.empty}</em>;
  const label = schemaId !== null ? text.schema(schemaId) : encoding === "hex" ? "hex" : null;
  return (
    <>
      {label !== null && <em className="muted">{`${label} `}</em>}
      <span className="mono">{truncated ? `${data}…` : data}</span>
    </>
  );
}

function RecordTable({ records }: { readonly records: readonly PreviewRecord[] }) {
  const text = useImportText();
  const hasHeaders = records.some(({ headers }) => headers.length > 0);
  return (
    <div className="scrollable" tabIndex={0} role="group" aria-label={text.preview}>
      <table className="changes import-records">
        <thead>
          <tr>
            <th>{text.line}</th>
            <th>{text.partition}</th>
            <th>{text.key}</th>
            <th>{text.value}</th>
            {hasHeaders && <th>{text.headers}</th>}
          </tr>
        </thead>
        <tbody>
          {records.map(({ line, partition, key, value, headers }, index) => (
            <tr key={index}>
              <td className="muted">{line}</td>
              <td className="muted">{partition}</td>
              <td>
                <Cell content={key} ifNull="null" />
              </td>
              <td>
                <Cell content={value} ifNull={text.tombstone} />
              </td>
              {hasHeaders && (
                <td>
                  {headers.map(({ name, value }, index) => (
                    <div key={index}>
                      <span className="mono">{name}=</span>
                      <Cell content={value} ifNull="null" />
                    </div>
                  ))}
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface FixProps {
  readonly onChange: (changes: ImportOptions) => void;
}

function Encodings(
  { problem: { line, encodings }, onChange }: FixProps & { problem: FileProblem },
) {
  const text = useImportText();
  return (
    <div className="stack-small">
      <Callout>{text.chooseEncoding(line)}</Callout>
      <div className="import-choices">
        {encodings.map(({ encoding, text: sample }) => (
          <Button
            key={encoding}
            onClick={() => onChange({ encoding })}
          >
            <span className="muted">{encoding}</span> {sample}
          </Button>
        ))}
      </div>
    </div>
  );
}

function Summary({ report, size }: { readonly report: ImportReport; readonly size: number }) {
  const text = useImportText();
  const { records, detected } = report;
  const planned = size > PREVIEW_BYTES_MAX
    ? text.plannedPrefix(records, bytes(PREVIEW_BYTES_MAX), bytes(size))
    : text.planned(records);
  return (
    <p role="status">
      {`${planned} `}
      {detected && (
        <span className="muted">{FORMAT_NAMES[detected.format]} · {detected.encoding}</span>
      )}
    </p>
  );
}

interface ImportPreviewProps extends FixProps {
  readonly result: ImportResult;
  /** The size of the whole file. */
  readonly size: number;
}

export function ImportPreview({ result: { report, error }, size, onChange }: ImportPreviewProps) {
  const text = useImportText();
  if (report === null) return <ImportError error={error} />;
  const { fileProblem, problems, preview, tombstones } = report;
  if (fileProblem !== null && fileProblem.encodings.length > 0) {
    return <Encodings problem={fileProblem} onChange={onChange} />;
  }
  const suggestsTable = [fileProblem, ...problems].some((each) => each?.options?.includes("table"));
  return (
    <div className="stack-small">
      {error === null ? <Summary report={report} size={size} /> : <ImportError error={error} />}
      {suggestsTable && (
        <div>
          <Button onClick={() => onChange({ table: true })}>{text.useTable}</Button>
        </div>
      )}
      {tombstones > 0 && <p className="warn">{text.tombstones(tombstones)}</p>}
      <ImportNotes report={report} />
      {preview.length > 0 && <RecordTable records={preview} />}
    </div>
  );
}
