/** The key or the value in the record pane: view, copy and download it in full. */
import { useState } from "react";
import { isNumberType, numberSize } from "../../../../../lib/text/binary_numbers.ts";
import type { Content, Record, RecordPart } from "../../../api/records.ts";
import { download } from "../../data/download.ts";
import { path, request, RequestError, withQuery } from "../../data/request.ts";
import { bytes } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { copyText } from "../../ui/copy.ts";
import { Menu } from "../../ui/menu.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { ContentText } from "./content.tsx";
import type { Formats } from "./filter.ts";
import { FormatSelect } from "./format_select.tsx";

const useText = texts({
  key: "Key",
  value: "Value",
  copy: (name: string) => `Copy ${name.toLowerCase()}`,
  download: (name: string) => `Download ${name.toLowerCase()}`,
  raw: "Raw bytes",
  decoded: "Decoded",
  copied: (name: string) => `${name} copied.`,
  copiedMasked: "Copied with *** in place of masked fields.",
  copiedLossy: "Copied with \ufffd in place of bytes that are not UTF-8.",
  hasNul: "Not copied: the clipboard may truncate text at a NUL byte. Use hex, or download it.",
  notCopied: "Not copied: the browser denied access to the clipboard. Retry, or download it.",
  tombstone: "Null (tombstone). In a compacted topic, it deletes the key.",
  truncated: (size: string) => `Only the start is shown. The full size is ${size}.`,
  showAll: "Show all",
  masked: "Some fields are masked (takhin.mask.fields).",
  lossy: "This is not valid UTF-8. Invalid bytes are shown as \ufffd.",
  wrongSize: (type: string, needed: number, size: string) =>
    `Cannot show ${size} as ${type}, which has ${needed} bytes.`,
  schema: (type: string, id: number) => `${type} schema ID ${id}`,
}, {
  key: "键",
  value: "值",
  copy: (name: string) => `复制${name}`,
  download: (name: string) => `下载${name}`,
  raw: "原始字节",
  decoded: "解码后的内容",
  copied: (name: string) => `${name}已复制。`,
  copiedMasked: "已复制，脱敏字段以 *** 代替。",
  copiedLossy: "已复制，非 UTF-8 字节以 \ufffd 代替。",
  hasNul: "未复制：剪贴板可能在 NUL 字节处截断文本。请改用十六进制或下载。",
  notCopied: "未复制：浏览器拒绝访问剪贴板。请重试或下载。",
  tombstone: "Null（墓碑）。在 compact 主题中表示删除该键。",
  truncated: (size: string) => `仅显示开头部分，完整大小为 ${size}。`,
  showAll: "显示全部",
  masked: "部分字段已脱敏（takhin.mask.fields）。",
  lossy: "内容不是有效的 UTF-8，无效字节显示为 \ufffd。",
  wrongSize: (type: string, needed: number, size: string) =>
    `${type} 占 ${needed} 字节，无法用它显示 ${size} 的内容。`,
  schema: (type: string, id: number) => `${type} Schema ID ${id}`,
});

interface PartProps {
  readonly record: Record;
  readonly part: RecordPart;
  readonly formats: Formats;
}

/** Loads the full content on demand, for the actions that need more than the truncated start. */
function usePartActions({ record, part, formats }: PartProps) {
  const text = useText();
  const [full, setFull] = useState<Content | null>(null);
  const [showsAll, setShowsAll] = useState(false);
  const [error, setError] = useState<RequestError | null>(null);
  const recordPath = path("topics", record.topic, "records", record.partition, record.offset);
  const content = (showsAll ? full : null) ?? record[part];
  const name = text[part];
  const attempt = (action: () => Promise<void>) => () => {
    setError(null);
    action().catch((error) => {
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    });
  };
  const load = async (content: Content) => {
    if (!content.truncated) return content;
    const query = { ...formats };
    const loaded = full ?? (await request<Record>(recordPath, { query }))[part]!;
    setFull(loaded);
    return loaded;
  };
  const copy = async (content: Content) => {
    const { data, masked, lossy } = await load(content);
    if (data.includes("\0")) return showToast(text.hasNul);
    if (!await copyText(data)) return showToast(text.notCopied);
    showToast(masked ? text.copiedMasked : lossy ? text.copiedLossy : text.copied(name));
  };
  const showAll = async (content: Content) => {
    await load(content);
    setShowsAll(true);
  };
  const save = (decoded?: true) =>
    attempt(() => download(withQuery(`${recordPath}/${part}`, { decoded })));
  return { content, error, attempt, copy, showAll, save };
}

/** The heading, with the schema or encoding that the content was decoded with. */
function PartTitle({ name, content }: { readonly name: string; readonly content: Content }) {
  const text = useText();
  const { schema } = content;
  return (
    <div>
      <h3>{name}</h3>
      {schema && (
        <a href={linkTo(["schemas"], { id: schema.id })}>
          {text.schema(schema.type, schema.id)}
          {schema.message && `, ${schema.message}`}
        </a>
      )}
      {schema?.subject && <span className="muted">{schema.subject}</span>}
      {content.encoding === "hex" && <span className="muted">hex</span>}
    </div>
  );
}

/** Give it a new React key for another record or format, so that it drops the loaded content. */
export function Part(props: PartProps) {
  const text = useText();
  const { record, part, formats } = props;
  const format = formats[`${part}As`];
  const { content, error, attempt, copy, showAll, save } = usePartActions(props);
  const name = text[part];
  if (content === null) {
    return (
      <section className="stack-small">
        <h3>{name}</h3>
        {part === "value" && record.control === null
          ? <p className="muted">{text.tombstone}</p>
          : <ContentText content={null} />}
      </section>
    );
  }

  const iconButton = (icon: "copy" | "download", onClick?: () => void) => (
    <Button
      small
      kind="quiet"
      icon={icon}
      aria-label={text[icon](name)}
      title={text[icon](name)}
      onClick={onClick}
    />
  );
  return (
    <section className="stack-small part" data-part={part}>
      <div className="part-head">
        <PartTitle name={name} content={content} />
        <FormatSelect part={part} formats={formats} hidesLabel />
        {iconButton("copy", attempt(() => copy(content)))}
        <Menu
          trigger={iconButton("download")}
          items={[
            ...(content.masked ? [] : [{ label: text.raw, onClick: save() }]),
            { label: text.decoded, onClick: save(true) },
          ]}
        />
      </div>
      {error && <ErrorNotice error={error} />}
      {content.truncated && (
        <Callout
          action={
            <Button
              small
              onClick={attempt(() => showAll(content))}
            >
              {text.showAll}
            </Button>
          }
        >
          {text.truncated(bytes(content.size))}
        </Callout>
      )}
      {content.masked && <p className="muted">{text.masked}</p>}
      {isNumberType(format) && !content.masked && content.size !== numberSize(format) && (
        <p className="muted">{text.wrongSize(format, numberSize(format), bytes(content.size))}</p>
      )}
      {content.lossy && <p className="muted">{text.lossy}</p>}
      <ContentText content={content} />
    </section>
  );
}
