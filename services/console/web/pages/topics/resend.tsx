/** Sends a whole dead-letter topic back to where its records came from, part by part. */
import { useEffect, useRef, useState } from "react";
import type { ResendRequest, Resent } from "../../../api/transfers.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path, request, RequestError } from "../../data/request.ts";
import { count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { Problem } from "../../ui/notice.tsx";

const useText = texts({
  title: (topic: string) => `Send back what is in ${topic}`,
  about:
    "Each record goes to the topic that it came from, as a header says that Kafka Connect, Kafka " +
    "Streams and Spring write.",
  to: "To the topic",
  toUsual: "its own",
  header: "Named by the header",
  headerUsual: "any known one",
  plan: "What this does",
  planned: (n: string) => counted(n, "record"),
  more: "These are the first ones; those after them follow.",
  nothing: "There is nothing that can be sent back.",
  stays: "They stay here, too: empty this topic once you do not need them any more.",
  refused: (n: number) => `${counted(n, "record")} cannot be sent back:`,
  place: (partition: number, offset: string) => `Partition ${partition}, offset ${offset}`,
  send: "Send back",
  goOn: "Go on",
  cancel: "Cancel",
  close: "Close",
  sent: (n: string) => `${n} sent back so far`,
  done: (n: number) => `${counted(n, "record")} sent back.`,
}, {
  title: (topic: string) => `将 ${topic} 中的记录送回`,
  about: "按照 Kafka Connect、Kafka Streams 和 Spring 写入的消息头，每条记录回到原来的主题。",
  to: "目标主题",
  toUsual: "原来的主题",
  header: "来源消息头",
  headerUsual: "已知的",
  plan: "将要执行的操作",
  planned: (n: string) => `${n} 条记录`,
  more: "这是第一批，其余随后发送。",
  nothing: "没有可以送回的记录。",
  stays: "记录仍保留在这里；不再需要时可清空此主题。",
  refused: (n: number) => `${count(n)} 条记录无法送回：`,
  place: (partition: number, offset: string) => `分区 ${partition}，位移 ${offset}`,
  send: "送回",
  goOn: "继续",
  cancel: "取消",
  close: "关闭",
  sent: (n: string) => `已送回 ${n} 条`,
  done: (n: number) => `已送回 ${count(n)} 条记录。`,
});

type Told = Pick<Resent, "topics" | "refused" | "problems" | "next">;

/** Named of those that cannot be sent back. */
const PROBLEMS_MAX = 100;

const NOTHING: Told = { topics: [], refused: 0, problems: [], next: null };

function together(before: Told, after: Told): Told {
  const counts = new Map(before.topics.map(({ topic, records }) => [topic, records]));
  for (const { topic, records } of after.topics) {
    counts.set(topic, (counts.get(topic) ?? 0) + records);
  }
  return {
    topics: Array.from(counts, ([topic, records]) => ({ topic, records })),
    refused: before.refused + after.refused,
    problems: [...before.problems, ...after.problems].slice(0, PROBLEMS_MAX),
    next: after.next,
  };
}

function totalOf({ topics }: Told): number {
  return topics.reduce((sum, { records }) => sum + records, 0);
}

function Account({ from, told }: { readonly from: string; readonly told: Told }) {
  const text = useText();
  const { topics, refused, problems } = told;
  return (
    <>
      <ul className="rows">
        {topics.map(({ topic, records }) => (
          <li key={topic}>
            <a className="clipped" href={linkTo(["topics", topic])}>{topic}</a>
            <span className="number muted">{text.planned(count(records))}</span>
          </li>
        ))}
      </ul>
      {refused > 0 && (
        <>
          <p className="warn">{text.refused(refused)}</p>
          <ul className="rows scrolls">
            {problems.map(({ partition, offset, message }) => (
              <li key={`${partition}-${offset}`} className="told">
                <a href={linkTo(["topics", from], { record: `${partition}-${offset}` })}>
                  {text.place(partition, count(offset))}
                </a>
                <span>{message}</span>
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}

interface ResendRecordsProps {
  readonly topic: string;
  readonly onClose: () => void;
}

/** Sends one request after another until the replay ends. After an error, `start` continues from there. */
function useReplay(url: string, body: ResendRequest) {
  const [sent, setSent] = useState<Told | null>(null);
  const [isSending, setSending] = useState(false);
  const [error, setError] = useState<RequestError | null>(null);
  const abort = useRef<AbortController | null>(null);
  useEffect(() => () => abort.current?.abort(), []);

  const start = async () => {
    const { signal } = abort.current = new AbortController();
    setError(null);
    setSending(true);
    let all = sent ?? NOTHING;
    try {
      do {
        const part = { ...body, ...all.next ?? {} };
        all = together(all, await request<Resent>(url, { method: "POST", body: part, signal }));
        setSent(all);
      } while (all.next !== null);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    } finally {
      setSending(false);
    }
  };
  return { sent, isSending, error, start };
}

interface ReplayStatusProps {
  readonly topic: string;
  /** The result of the dry run. */
  readonly planned: Told | null;
  /** Null until the replay has started. */
  readonly sent: Told | null;
  readonly isDone: boolean;
}

function ReplayStatus({ topic, planned, sent, isDone }: ReplayStatusProps) {
  const text = useText();
  return (
    <section className="plan stack-small" aria-label={text.plan} aria-live="polite">
      {sent !== null
        ? (
          <>
            <h3>{isDone ? text.done(totalOf(sent)) : text.sent(count(totalOf(sent)))}</h3>
            <Account from={topic} told={sent} />
          </>
        )
        : (
          <>
            <h3>{text.plan}</h3>
            {planned !== null && totalOf(planned) === 0 && <p>{text.nothing}</p>}
            {planned !== null && <Account from={topic} told={planned} />}
            {planned !== null && planned.next !== null && <p className="muted">{text.more}</p>}
          </>
        )}
      {planned !== null && totalOf(planned) > 0 && <p className="muted">{text.stays}</p>}
    </section>
  );
}

export function ResendRecords({ topic, onClose }: ResendRecordsProps) {
  const text = useText();
  const [to, setTo] = useState("");
  const [header, setHeader] = useState("");
  const url = path("topics", topic, "resend");
  const body: ResendRequest = { to: to.trim() || undefined, header: header.trim() || undefined };
  const { sent, isSending, error, start } = useReplay(url, body);
  const changes: Change[] = [{ method: "POST", path: url, body }];
  const plan = usePlan<Resent>(changes);
  const [outcome] = plan.outcomes ?? [];
  const planned = outcome?.answer ?? null;
  const isDone = sent !== null && sent.next === null && !isSending;
  const isReady = sent === null
    ? plan.isCurrent && planned !== null && totalOf(planned) > 0
    : sent.next !== null;
  const send = async () => {
    if (isReady && !isSending) await start();
  };

  return (
    <Dialog
      title={text.title(topic)}
      about={text.about}
      onClose={onClose}
      onSubmit={() => void send()}
      foot={isDone ? <Button onClick={onClose}>{text.close}</Button> : (
        <>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind="main" disabled={!isReady || isSending}>
            {sent === null ? text.send : text.goOn}
          </Button>
        </>
      )}
    >
      {sent === null && (
        <div className="columns">
          <TextField label={text.to} placeholder={text.toUsual} value={to} onChange={setTo} />
          <TextField
            label={text.header}
            placeholder={text.headerUsual}
            value={header}
            onChange={setHeader}
          />
        </div>
      )}
      <ReplayStatus topic={topic} planned={planned} sent={sent} isDone={isDone} />
      {[plan.error, outcome?.error ?? null, error].map((each, i) =>
        each !== null && <Problem key={i} error={each} />
      )}
    </Dialog>
  );
}
