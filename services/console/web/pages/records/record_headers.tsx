/** The headers in the record pane, with readings of binary values and a link to a dead letter's origin. */
import { useState } from "react";
import { readInteger } from "../../../../../lib/text/binary_numbers.ts";
import type { Content, Header, Record } from "../../../api/records.ts";
import { path } from "../../data/request.ts";
import { useUncached } from "../../data/uncached.ts";
import { bytes } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { Button } from "../../ui/button.tsx";
import { LongText } from "../../ui/long_text.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";

const useText = texts({
  headers: "Headers",
  original: "Open original record",
  failure: "Cause of failure: ",
  showAll: "Show all",
  truncated: (size: string) => `Only the start is shown. The full size is ${size}.`,
}, {
  headers: "消息头",
  original: "查看原消息",
  failure: "失败原因：",
  showAll: "显示全部",
  truncated: (size: string) => `仅显示开头部分，共 ${size}。`,
});

/** Longer header values may scroll, so the keyboard must be able to reach them. */
const SHORT_HEADER_BYTES = 100;
const INTEGER_BYTES_MAX = 8;

/** Spring Kafka and Spring Cloud Stream write these as Unix time in milliseconds. */
const TIMESTAMP_HEADER = /^(?:kafka_dlt-original|x-original|retry_topic-\w+)-timestamp$/i;
/** Spring's retry topics write these as a `BigInteger`, which has no fixed size. */
const RETRY_HEADER = /^retry_topic-/;
/** Followed by `partition` and `offset` in the other headers of the same dead letter. */
const ORIGIN_TOPIC_HEADER = /^(kafka_dlt-original-|x-original-|__\w+\.errors\.)topic$/;
/** The error messages of share groups, Kafka Connect, Kafka Streams and Spring. */
export const ERROR_HEADER =
  /^(?:__\w+\.errors\.(?:exception\.)?|(?:kafka_dlt|x)-exception-)message$/;
/** The list of headers shows the rest. */
const ERROR_CHARACTERS_MAX = 300;

function integerOf({ name, value }: Header): { type: string; text: string } | null {
  if (value?.encoding !== "hex" || value.size > INTEGER_BYTES_MAX || value.size === 0) return null;
  const octets = Uint8Array.from(value.data.match(/../g)!, (pair) => parseInt(pair, 16));
  if (!RETRY_HEADER.test(name)) return readInteger(octets);
  return { type: "int", text: String(BigInt.asIntN(value.size * 8, BigInt(`0x${value.data}`))) };
}

/** Uses the last origin, as a replay does. Returns null unless its headers are complete. */
function originLink(headers: readonly Header[]): string | null {
  const topic = headers.findLast(({ name }) => ORIGIN_TOPIC_HEADER.test(name));
  if (topic?.value?.encoding !== "text" || topic.value.masked) return null;
  const prefix = ORIGIN_TOPIC_HEADER.exec(topic.name)![1];
  const [partition, offset] = ["partition", "offset"].map((suffix) => {
    const header = headers.findLast(({ name }) => name === prefix + suffix);
    return header?.value?.encoding === "text"
      ? header.value.data
      : header && integerOf(header)?.text;
  });
  const record = `${partition}-${offset}`;
  if (!/^\d+-\d+$/.test(record)) return null;
  const query = { partition, from: "offset", at: offset, record };
  return linkTo(["topics", topic.value.data, "messages"], query);
}

function HeaderValue({ name, value }: { readonly name: string; readonly value: Content }) {
  const formatTime = useTime();
  const integer = integerOf({ name, value });
  if (value.encoding !== "hex") return <LongText text={value.data} />;
  return (
    <>
      {integer && (
        <div>
          <span className="tag">{integer.type}</span>
          {integer.text}
        </div>
      )}
      {integer && TIMESTAMP_HEADER.test(name) && <div>{formatTime(Number(integer.text))}</div>}
      <div className={integer ? "muted" : undefined}>
        <span className="tag">hex</span>
        <LongText text={value.data} />
      </div>
    </>
  );
}

/** Shows why a dead letter's record failed, and nothing for other records. */
export function FailureCause({ record }: { readonly record: Record }) {
  const text = useText();
  const value = record.headers.findLast(({ name }) => ERROR_HEADER.test(name))?.value;
  if (!value?.data || value.masked || value.encoding === "hex") return null;
  return (
    <Callout>
      <strong>{text.failure}</strong>
      {value.data.slice(0, ERROR_CHARACTERS_MAX)}
      {value.data.length > ERROR_CHARACTERS_MAX && "…"}
    </Callout>
  );
}

export function Headers({ record }: { readonly record: Record }) {
  const text = useText();
  const [showsAll, setShowsAll] = useState(false);
  const { topic, partition, offset } = record;
  const full = useUncached<Record>(
    showsAll ? path("topics", topic, "records", partition, offset) : null,
  );
  const { headers } = full.data ?? record;
  const origin = originLink(headers);
  const showAll = <Button small onClick={() => setShowsAll(true)}>{text.showAll}</Button>;
  return (
    <section className="stack-small">
      <div className="part-head">
        <div>
          <h3>{text.headers}</h3>
          {origin !== null && <a href={origin}>{text.original}</a>}
        </div>
      </div>
      {full.error && <ErrorNotice error={full.error} onRetry={full.reload} />}
      <dl className="properties header-list">
        {headers.map(({ name, value }, i) => {
          const isMultiline = value?.data.includes("\n");
          const mayScroll = isMultiline || (value !== null && value.size > SHORT_HEADER_BYTES);
          return (
            <div key={i} className="property" data-multiline={isMultiline || undefined}>
              <dt className="mono">{name}</dt>
              <dd>
                {value?.truncated && (
                  <Callout action={showAll}>{text.truncated(bytes(value.size))}</Callout>
                )}
                <div
                  className={`mono header-value${isMultiline ? " code" : ""}`}
                  tabIndex={mayScroll ? 0 : undefined}
                >
                  {value === null
                    ? <span className="muted">null</span>
                    : <HeaderValue name={name} value={value} />}
                </div>
              </dd>
            </div>
          );
        })}
      </dl>
    </section>
  );
}
