/** The pane with one record's details. */
import { type ReactNode } from "react";
import type { Record, Records } from "../../../api/records.ts";
import { path, withQuery } from "../../data/request.ts";
import { useResource } from "../../data/resource.ts";
import { bytes, count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { Button } from "../../ui/button.tsx";
import { copyText } from "../../ui/copy.ts";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import type { Formats } from "./filter.ts";
import { FailureCause, Headers } from "./record_headers.tsx";
import { Part } from "./record_part.tsx";
import type { Draft } from "./produce_dialog.tsx";

const useText = texts({
  title: (partition: string, offset: string) => `Partition ${partition}, offset ${offset}`,
  metadata: "Metadata",
  produceAgain: "Produce again…",
  copyLink: "Copy link",
  linkCopied: "Link copied.",
  linkNotCopied: "Not copied: the browser denied access to the clipboard.",
  close: "Close",
  deleted: "This record no longer exists. It was deleted or compacted away.",
  time: "Timestamp",
  create: "set by the producer",
  append: "set by the broker",
  size: "Size",
  sizes: (key: string, value: string) => `key ${key}, value ${value}`,
  batch: "Batch",
  batched: (n: string, size: string, compression: string) =>
    `${pluralize(n, "record")}, ${size}, ${
      compression === "none" ? "not compressed" : compression
    }`,
  producer: "Producer",
  produced: (id: string, epoch: number | null) => `ID ${id}, epoch ${epoch}`,
  transaction: "Transaction",
  committed: "committed",
  aborted: "aborted: read_committed consumers never see it",
  pending: "open: read_committed consumers do not see it yet",
}, {
  title: (partition: string, offset: string) => `分区 ${partition}，位移 ${offset}`,
  metadata: "元数据",
  produceAgain: "再次生产…",
  copyLink: "复制链接",
  linkCopied: "链接已复制。",
  linkNotCopied: "未复制：浏览器拒绝访问剪贴板。",
  close: "关闭",
  deleted: "这条消息已不存在：已被删除或被 compact 清理。",
  time: "时间戳",
  create: "由生产者设置",
  append: "由 Broker 设置",
  size: "大小",
  sizes: (key: string, value: string) => `键 ${key}，值 ${value}`,
  batch: "批次",
  batched: (n: string, size: string, compression: string) =>
    `${n} 条消息，${size}，${compression === "none" ? "未压缩" : compression}`,
  producer: "生产者",
  produced: (id: string, epoch: number | null) => `ID ${id}，epoch ${epoch}`,
  transaction: "事务",
  committed: "已提交",
  aborted: "已中止：read_committed 消费者不会看到它",
  pending: "未结束：read_committed 消费者暂时看不到它",
});

interface RecordPaneProps {
  readonly topic: string;
  /** The partition and offset, in the format of `recordKey`. */
  readonly id: string;
  /** The record, if the list has loaded it. */
  readonly loaded?: Record;
  readonly formats: Formats;
  readonly onClose: () => void;
  readonly onProduce?: (draft: Draft) => void;
}

/** Returns the record from the list, or fetches it if it is not loaded. */
function useRecord({ topic, id, loaded, formats }: RecordPaneProps) {
  const [partition, offset] = id.split("-");
  const query = withQuery(path("topics", topic, "records"), {
    partition,
    offset,
    limit: 1,
    ...formats,
  });
  const { data, error } = useResource<Records>(loaded ? null : query, {
    keepPrevious: true,
  });
  const found = data?.items.find((record) =>
    record.offset === offset && String(record.partition) === partition
  );
  const record = loaded ?? found;
  return { record, error, isDeleted: data !== undefined && record === undefined };
}

function Property({ name, children }: { readonly name: string; readonly children: ReactNode }) {
  return (
    <div className="property">
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function Metadata({ record }: { readonly record: Record }) {
  const text = useText();
  const formatTime = useTime();
  const { timestamp, timestampType, key, value, transaction, batch } = record;
  return (
    <section className="stack-small">
      <h3>{text.metadata}</h3>
      <dl className="properties">
        {timestamp !== null && timestampType !== "none" && (
          <Property name={text.time}>
            <span className="number">{formatTime(Number(timestamp))}</span>
            <span className="muted aside">{text[timestampType]}</span>
          </Property>
        )}
        <Property name={text.size}>
          {text.sizes(bytes(key?.size ?? 0), bytes(value?.size ?? 0))}
        </Property>
        <Property name={text.batch}>
          {text.batched(count(batch.records), bytes(batch.bytes), batch.compression)}
        </Property>
        {batch.producerId !== null && (
          <Property name={text.producer}>
            {text.produced(batch.producerId, batch.producerEpoch)}
          </Property>
        )}
        {transaction !== null && <Property name={text.transaction}>{text[transaction]}</Property>}
      </dl>
    </section>
  );
}

export function RecordPane(props: RecordPaneProps) {
  const { topic, id, formats, onClose, onProduce } = props;
  const text = useText();
  const { record, error, isDeleted } = useRecord(props);
  const [partition, offset] = id.split("-");
  const copyLink = async () =>
    showToast(await copyText(link()) ? text.linkCopied : text.linkNotCopied);
  const link = () => {
    const url = new URL(location.href);
    url.hash = linkTo(["topics", topic, "messages"], {
      partition,
      from: "offset",
      at: offset,
      record: id,
      ...formats,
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
        {error && <ErrorNotice error={error} />}
        {isDeleted && <Callout>{text.deleted}</Callout>}
        {record && (
          <>
            <div className="page-actions">
              {onProduce && record.control === null && (
                <Button
                  icon="write"
                  onClick={() => onProduce({ source: { partition: record.partition, offset } })}
                >
                  {text.produceAgain}
                </Button>
              )}
              <Button icon="copy" onClick={() => void copyLink()}>
                {text.copyLink}
              </Button>
            </div>
            <FailureCause record={record} />
            <Part
              key={`value ${id} ${formats.valueAs}`}
              record={record}
              part="value"
              formats={formats}
            />
            <Part key={`key ${id} ${formats.keyAs}`} record={record} part="key" formats={formats} />
            {record.headers.length > 0 && <Headers key={id} record={record} />}
            <Metadata record={record} />
          </>
        )}
      </div>
    </aside>
  );
}
