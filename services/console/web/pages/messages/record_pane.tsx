/** One record with all that is known of it. */
import { type ReactNode, useState } from "react";
import type { Header, Record, Records } from "../../../api/records.ts";
import { path, withQuery } from "../../data/request.ts";
import { useFresh } from "../../data/fresh.ts";
import { useResource } from "../../data/resource.ts";
import { bytes, count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { useTime } from "../../time.ts";
import { Button } from "../../ui/button.tsx";
import { copyText } from "../../ui/copy.ts";
import { LongText } from "../../ui/long_text.tsx";
import { Notice, Problem } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { Select } from "../../ui/select.tsx";
import { Part } from "./record_part.tsx";
import type { Draft } from "./write.tsx";

const useText = texts({
  title: (partition: string, offset: string) => `Partition ${partition}, offset ${offset}`,
  headers: "Headers",
  about: "Metadata",
  again: "Produce again…",
  copyLink: "Copy link",
  linkCopied: "Link copied.",
  linkNotCopied: "Not copied: the browser denied access to the clipboard.",
  showAll: "Show all",
  truncated: (size: string) => `Only the start of ${size} is shown.`,
  close: "Close",
  as: "Format",
  auto: "Auto",
  text: "Text",
  json: "JSON",
  hex: "Hex",
  base64: "Base64",
  gone: "This record no longer exists. It was deleted or compacted away.",
  time: "Timestamp",
  create: "set by the producer",
  append: "set by the broker",
  size: "Size",
  sizes: (key: string, value: string) => `key ${key}, value ${value}`,
  batch: "Batch",
  batched: (n: string, size: string, compression: string) =>
    `${counted(n, "record")}, ${size}, ${compression === "none" ? "not compressed" : compression}`,
  producer: "Producer",
  produced: (id: string, epoch: number | null) => `id ${id}, epoch ${epoch}`,
  transaction: "Transaction",
  committed: "committed",
  aborted: "aborted: read_committed consumers never see it",
  pending: "open: read_committed consumers do not see it yet",
}, {
  title: (partition: string, offset: string) => `分区 ${partition}，位移 ${offset}`,
  headers: "消息头",
  about: "元数据",
  again: "再次生产…",
  copyLink: "复制链接",
  linkCopied: "链接已复制。",
  linkNotCopied: "未复制：浏览器拒绝访问剪贴板。",
  showAll: "显示全部",
  truncated: (size: string) => `仅显示开头部分，共 ${size}。`,
  close: "关闭",
  as: "格式",
  auto: "自动",
  text: "文本",
  json: "JSON",
  hex: "十六进制",
  base64: "Base64",
  gone: "这条记录已不存在：它被删除了，或被同键的新记录取代。",
  time: "时间戳",
  create: "由生产者设置",
  append: "由 Broker 设置",
  size: "大小",
  sizes: (key: string, value: string) => `键 ${key}，值 ${value}`,
  batch: "批次",
  batched: (n: string, size: string, compression: string) =>
    `${n} 条记录，${size}，${compression === "none" ? "未压缩" : compression}`,
  producer: "生产者",
  produced: (id: string, epoch: number | null) => `ID ${id}，epoch ${epoch}`,
  transaction: "事务",
  committed: "已提交",
  aborted: "已中止：read_committed 消费者不会看到它",
  pending: "未结束：read_committed 消费者暂时看不到它",
});

/** Longer header values may scroll, so the keyboard must be able to reach them. */
const SHORT_HEADER_BYTES = 100;

const FORMS = ["auto", "text", "json", "hex", "base64"] as const;
type Form = typeof FORMS[number];

interface RecordPaneProps {
  readonly topic: string;
  /** Partition and offset, as `recordKey` has them. */
  readonly id: string;
  /** The record, where the list has it. */
  readonly known?: Record;
  readonly onClose: () => void;
  readonly onWrite?: (draft: Draft) => void;
}

/** The record at a place: from the list, or asked for, in the wanted form. */
function useRecord({ topic, id, known }: RecordPaneProps, form: Form) {
  const [partition, offset] = id.split("-");
  const query = withQuery(path("topics", topic, "records"), {
    partition,
    offset,
    limit: 1,
    ...(form === "auto" ? {} : { keyAs: form, valueAs: form }),
  });
  const { data, error } = useResource<Records>(known && form === "auto" ? null : query, {
    keepsLast: true,
  });
  const found = data?.items.find((record) =>
    record.offset === offset && String(record.partition) === partition
  );
  const record = found ?? known;
  return { record, error, isGone: data !== undefined && record === undefined };
}

function Headers({ record }: { readonly record: Record }) {
  const text = useText();
  const [showsAll, setShowsAll] = useState(false);
  const { topic, partition, offset } = record;
  const whole = useFresh<Record>(
    showsAll ? path("topics", topic, "records", partition, offset) : null,
  );
  const headers: readonly Header[] = (whole.data ?? record).headers;
  return (
    <section className="stack-small">
      <h3>{text.headers}</h3>
      {whole.error && <Problem error={whole.error} onRetry={whole.reload} />}
      <dl className="facts header-list">
        {headers.map(({ name, value }, i) => (
          <div key={i} className="pairless">
            <dt className="mono">{name}</dt>
            <dd>
              {value?.truncated && (
                <Notice
                  action={
                    <Button
                      small
                      onClick={() => setShowsAll(true)}
                    >
                      {text.showAll}
                    </Button>
                  }
                >
                  {text.truncated(bytes(value.size))}
                </Notice>
              )}
              <div
                className="mono header-value"
                tabIndex={value && value.size > SHORT_HEADER_BYTES ? 0 : undefined}
              >
                {value?.encoding === "hex" && <span className="tag">hex</span>}
                {value === null
                  ? <span className="muted">null</span>
                  : <LongText text={value.data} />}
              </div>
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

function Fact({ name, children }: { readonly name: string; readonly children: ReactNode }) {
  return (
    <div className="pairless">
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function Facts({ record }: { readonly record: Record }) {
  const text = useText();
  const formatTime = useTime();
  const { timestamp, timestampType, key, value, transaction, batch } = record;
  return (
    <section className="stack-small">
      <h3>{text.about}</h3>
      <dl className="facts">
        {timestamp !== null && timestampType !== "none" && (
          <Fact name={text.time}>
            <span className="number">{formatTime(Number(timestamp))}</span>
            <span className="muted beside">{text[timestampType]}</span>
          </Fact>
        )}
        <Fact name={text.size}>
          {text.sizes(bytes(key?.size ?? 0), bytes(value?.size ?? 0))}
        </Fact>
        <Fact name={text.batch}>
          {text.batched(count(batch.records), bytes(batch.bytes), batch.compression)}
        </Fact>
        {batch.producerId !== null && (
          <Fact name={text.producer}>{text.produced(batch.producerId, batch.producerEpoch)}</Fact>
        )}
        {transaction !== null && <Fact name={text.transaction}>{text[transaction]}</Fact>}
      </dl>
    </section>
  );
}

export function RecordPane(props: RecordPaneProps) {
  const { topic, id, onClose, onWrite } = props;
  const text = useText();
  const [form, setForm] = useState<Form>("auto");
  const { record, error, isGone } = useRecord(props, form);
  const [partition, offset] = id.split("-");
  const encoding = form === "auto" ? undefined : form;
  const copyLink = async () => say(await copyText(link()) ? text.linkCopied : text.linkNotCopied);
  const link = () => {
    const url = new URL(location.href);
    url.hash = linkTo(["topics", topic, "messages"], {
      partition,
      from: "offset",
      at: offset,
      record: id,
    });
    return url.href;
  };
  return (
    <aside
      className="pane"
      aria-label={text.title(partition, offset)}
      onKeyDown={(event) => event.key === "Escape" && onClose()}
    >
      <header className="pane-head">
        <h2 className="number">{text.title(partition, offset)}</h2>
        <Button icon="close" kind="quiet" aria-label={text.close} onClick={onClose} />
      </header>
      <div className="pane-body">
        {error && <Problem error={error} />}
        {isGone && <Notice>{text.gone}</Notice>}
        {record && (
          <>
            <div className="page-actions">
              <Select<Form>
                label={text.as}
                value={form}
                choices={FORMS.map((value) => ({ value, label: text[value] }))}
                onChange={setForm}
              />
              {onWrite && record.control === null && (
                <Button
                  icon="write"
                  onClick={() => onWrite({ source: { partition: record.partition, offset } })}
                >
                  {text.again}
                </Button>
              )}
              <Button icon="copy" onClick={() => void copyLink()}>
                {text.copyLink}
              </Button>
            </div>
            <Facts record={record} />
            <Part key={`key ${id} ${form}`} record={record} part="key" encoding={encoding} />
            {record.headers.length > 0 && <Headers key={id} record={record} />}
            <Part key={`value ${id} ${form}`} record={record} part="value" encoding={encoding} />
          </>
        )}
      </div>
    </aside>
  );
}
