/** The produce dialog's list of headers. */
import type { Header } from "../../../api/records.ts";
import { Button } from "../../ui/button.tsx";
import type { HeaderEdit } from "./edits.ts";
import { useProduceText } from "./produce_text.ts";

interface HeadersEditorProps {
  readonly headers: readonly HeaderEdit[];
  readonly originals: readonly Header[];
  /** Whether a row is omitted because the key's or value's schema selection replaces it. */
  readonly isReplaced: (header: HeaderEdit) => boolean;
  readonly error: string | null;
  readonly onChange: (headers: readonly HeaderEdit[]) => void;
}

export function HeadersEditor(props: HeadersEditorProps) {
  const { headers, originals, isReplaced, error, onChange } = props;
  const text = useProduceText();
  const change = (at: number, change: Partial<HeaderEdit>) =>
    onChange(headers.map((header, i) => i === at ? { ...header, ...change } : header));
  const originalOf = ({ sourceIndex }: HeaderEdit) =>
    sourceIndex === undefined ? undefined : originals[sourceIndex].value;
  const isHex = (header: HeaderEdit) => originalOf(header)?.encoding === "hex";
  const visibleHeaders = headers.filter((header) => !isReplaced(header));
  const binary = visibleHeaders.filter(isHex).map(({ name }) => name);
  return (
    <div className="stack-small">
      {visibleHeaders.length > 0 && <div className="field-label">{text.headers}</div>}
      {headers.map((header, i) =>
        !isReplaced(header) && (
          <div key={i} className="pair">
            <textarea
              className="input input-line"
              rows={1}
              spellCheck={false}
              aria-label={text.headerName}
              placeholder={text.headerName}
              value={header.name}
              onChange={(event) => change(i, { name: event.target.value })}
              onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}
            />
            <textarea
              className="input input-line"
              rows={1}
              spellCheck={false}
              aria-label={isHex(header) ? text.hexHeader : text.headerValue}
              placeholder={originalOf(header) === null ? "null" : text.headerValue}
              value={header.text}
              onChange={(event) => change(i, { text: event.target.value })}
            />
            <Button
              icon="close"
              kind="quiet"
              aria-label={text.removeHeader}
              onClick={() => onChange(headers.filter((_, at) => at !== i))}
            />
          </div>
        )
      )}
      {binary.length > 0 && <div className="field-hint">{text.binaryNote(binary.join(", "))}</div>}
      {error && <div className="field-error">{error}</div>}
      <div>
        <Button small icon="add" onClick={() => onChange([...headers, { name: "", text: "" }])}>
          {text.addHeader}
        </Button>
      </div>
    </div>
  );
}
