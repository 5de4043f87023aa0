/** Replays a dead-letter topic, or one share group's dead letters, one batch at a time. */
import { type ReactNode, useEffect, useRef, useState } from "react";
import type { GroupReplayed, ResendRequest, Resent } from "../../../api/transfers.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path, request, RequestError } from "../../data/request.ts";
import { count } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";
import { useReplayScope } from "../records/replay_scope.tsx";

const useText = texts({
  title: (topic: string) => `Replay ${topic}`,
  description:
    "Produces each record to its original topic, taken from the dead-letter headers that " +
    "Kafka Connect, Kafka Streams, Spring Kafka and share groups write.",
  groupTitle: (id: string) => `Replay the dead letters of ${id}`,
  groupDescription: "Produces this group's dead letters to their original topics. Dead letters " +
    "that an earlier replay of this group has handled are skipped.",
  everyGroup: "Every group that consumes these topics receives the records again.",
  blocked:
    "The replay stops at a record that cannot be replayed yet. Fix the cause and replay again.",
  skip: "Skip these records",
  target: "Target topic",
  targetDefault: "Original topic",
  header: "Original topic header",
  headerDefault: "Auto-detect",
  preview: "Preview",
  recordCount: (n: string) => pluralize(n, "record"),
  more: "This preview covers the first batch. The remaining records are replayed too.",
  noRecords: "No records to replay.",
  recordsRemain: "Replayed records remain in this topic. Replaying them again duplicates them.",
  rejected: (n: number) => `${pluralize(n, "record")} cannot be replayed:`,
  position: (partition: number, offset: string) => `Partition ${partition}, offset ${offset}`,
  replay: "Replay",
  continue: "Continue",
  cancel: "Cancel",
  close: "Close",
  progress: (n: string) => `${n} replayed so far`,
  done: (n: number) => `${pluralize(n, "record")} replayed.`,
}, {
  title: (topic: string) => `重新投递 ${topic} 中的死信`,
  description:
    "根据 Kafka Connect、Kafka Streams、Spring Kafka 和共享组写入的死信消息头，将每条消息重新投递到原主题。",
  groupTitle: (id: string) => `重新投递 ${id} 的死信`,
  groupDescription: "将该共享组的死信重新投递到原主题。此前已重投过的死信会被跳过。",
  everyGroup: "消费这些主题的所有消费组都会再次收到这些消息。",
  blocked: "重投会停在一条暂时无法投递的消息处。请排除原因后再次重投。",
  skip: "跳过这些消息",
  target: "目标主题",
  targetDefault: "原主题",
  header: "原主题消息头",
  headerDefault: "自动识别",
  preview: "预览",
  recordCount: (n: string) => `${n} 条消息`,
  more: "预览仅包含第一批，其余消息也会重新投递。",
  noRecords: "没有可重新投递的消息。",
  recordsRemain: "重新投递后，消息仍保留在此主题中；再次重投会产生重复消息。",
  rejected: (n: number) => `${count(n)} 条消息无法重新投递：`,
  position: (partition: number, offset: string) => `分区 ${partition}，位移 ${offset}`,
  replay: "重新投递",
  continue: "继续",
  cancel: "取消",
  close: "关闭",
  progress: (n: string) => `已重新投递 ${n} 条`,
  done: (n: number) => `已重新投递 ${count(n)} 条消息。`,
});

type ReplayReport =
  & Pick<Resent, "topics" | "refused" | "problems" | "next">
  & Partial<Pick<GroupReplayed, "topic" | "blockedPartitions">>;

/** At most this many rejected records are listed. */
const PROBLEMS_MAX = 100;

const EMPTY_REPORT: ReplayReport = {
  topics: [],
  refused: 0,
  problems: [],
  next: null,
};

function mergeReports(before: ReplayReport, after: ReplayReport): ReplayReport {
  const counts = new Map(before.topics.map(({ topic, records }) => [topic, records]));
  for (const { topic, records } of after.topics) {
    counts.set(topic, (counts.get(topic) ?? 0) + records);
  }
  return {
    topics: Array.from(counts, ([topic, records]) => ({ topic, records })),
    refused: before.refused + after.refused,
    problems: [...before.problems, ...after.problems].slice(0, PROBLEMS_MAX),
    next: after.next,
    topic: after.topic,
    blockedPartitions: [...before.blockedPartitions ?? [], ...after.blockedPartitions ?? []],
  };
}

function totalOf({ topics }: ReplayReport): number {
  return topics.reduce((sum, { records }) => sum + records, 0);
}

function ReportView({ from, report }: { readonly from: string; readonly report: ReplayReport }) {
  const text = useText();
  const { topics, refused, problems, blockedPartitions = [] } = report;
  return (
    <>
      <ul className="rows">
        {topics.map(({ topic, records }) => (
          <li key={topic}>
            <a className="clipped" href={linkTo(["topics", topic])}>{topic}</a>
            <span className="number muted">{text.recordCount(count(records))}</span>
          </li>
        ))}
      </ul>
      {refused > 0 && (
        <>
          <p className="warn">{text.rejected(refused)}</p>
          <ul className="rows scrollable">
            {problems.map(({ partition, offset, message }) => (
              <li key={`${partition}-${offset}`} className="row-stacked">
                <a href={linkTo(["topics", from], { record: `${partition}-${offset}` })}>
                  {text.position(partition, offset)}
                </a>
                <span>{message}</span>
              </li>
            ))}
          </ul>
        </>
      )}
      {blockedPartitions.length > 0 && <Callout>{text.blocked}</Callout>}
    </>
  );
}

/** Sends one request after another until the replay ends. After an error, `start` continues from there. */
function useReplay(url: string, body: ResendRequest | null) {
  const [sent, setSent] = useState<ReplayReport | null>(null);
  const [isSending, setSending] = useState(false);
  const [error, setError] = useState<RequestError | null>(null);
  const abort = useRef<AbortController | null>(null);
  useEffect(() => () => abort.current?.abort(), []);

  const start = async () => {
    const { signal } = abort.current = new AbortController();
    setError(null);
    setSending(true);
    let all = sent ?? EMPTY_REPORT;
    try {
      do {
        const batch = { ...body, ...all.next ?? {} };
        all = mergeReports(
          all,
          await request<Resent>(url, { method: "POST", body: batch, signal }),
        );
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
  readonly planned: ReplayReport | null;
  /** Null until the replay has started. */
  readonly sent: ReplayReport | null;
  readonly isDone: boolean;
}

function ReplayStatus({ topic, planned, sent, isDone }: ReplayStatusProps) {
  const text = useText();
  return (
    <section className="plan stack-small" aria-label={text.preview} aria-live="polite">
      {sent !== null
        ? (
          <>
            <h3>{isDone ? text.done(totalOf(sent)) : text.progress(count(totalOf(sent)))}</h3>
            <ReportView from={topic} report={sent} />
          </>
        )
        : (
          <>
            <h3>{text.preview}</h3>
            {planned !== null && totalOf(planned) === 0 && <p>{text.noRecords}</p>}
            {planned !== null && <ReportView from={topic} report={planned} />}
            {planned !== null && planned.next !== null && <p className="muted">{text.more}</p>}
          </>
        )}
      {planned !== null && totalOf(planned) > 0 && (
        <>
          <p>{text.everyGroup}</p>
          {/* A group's dead-letter topic may also have the records of other groups. */}
          {planned.topic === undefined && <p className="muted">{text.recordsRemain}</p>}
        </>
      )}
    </section>
  );
}

interface ReplayDialogProps {
  readonly title: string;
  readonly description: string;
  readonly url: string;
  /** Null while the form is invalid. */
  readonly body: ResendRequest | null;
  /** The dead-letter topic, unless the response names it. */
  readonly topic?: string;
  readonly form?: ReactNode;
  readonly onClose: () => void;
}

function ReplayDialog({ title, description, url, body, topic, form, onClose }: ReplayDialogProps) {
  const text = useText();
  const { sent, isSending, error, start } = useReplay(url, body);
  const changes: Change[] | null = body && [{ method: "POST", path: url, body }];
  const plan = usePlan<ReplayReport>(changes);
  const [outcome] = plan.outcomes ?? [];
  const planned = outcome?.response ?? null;
  const isDone = sent !== null && sent.next === null && !isSending;
  // A group's replay stores its position, so it can pass records that no longer exist.
  const onlySkips = planned?.blockedPartitions !== undefined && planned.next === null &&
    totalOf(planned) === 0 && planned.refused > planned.blockedPartitions.length;
  const hasWork = planned !== null && (totalOf(planned) > 0 || planned.next !== null || onlySkips);
  const isReady = sent === null ? plan.isCurrent && hasWork : sent.next !== null;
  const send = async () => {
    if (isReady && !isSending) await start();
  };

  return (
    <Dialog
      title={title}
      description={description}
      onClose={onClose}
      onSubmit={() => void send()}
      footer={isDone ? <Button onClick={onClose}>{text.close}</Button> : (
        <>
          <Button onClick={onClose}>{text.cancel}</Button>
          <Button type="submit" kind="primary" disabled={!isReady || isSending}>
            {sent !== null ? text.continue : onlySkips ? text.skip : text.replay}
          </Button>
        </>
      )}
    >
      {sent === null && form}
      <ReplayStatus
        topic={topic ?? planned?.topic ?? ""}
        planned={planned}
        sent={sent}
        isDone={isDone}
      />
      {[plan.error, outcome?.error ?? null, error].map((each, i) =>
        each !== null && <ErrorNotice key={i} error={each} />
      )}
    </Dialog>
  );
}

interface ReplayDeadLettersProps {
  readonly topic: string;
  readonly onClose: () => void;
}

export function ReplayDeadLetters({ topic, onClose }: ReplayDeadLettersProps) {
  const text = useText();
  const [to, setTo] = useState("");
  const [header, setHeader] = useState("");
  const scope = useReplayScope();
  return (
    <ReplayDialog
      title={text.title(topic)}
      description={text.description}
      url={path("topics", topic, "resend")}
      body={scope.request &&
        { ...scope.request, to: to.trim() || undefined, header: header.trim() || undefined }}
      topic={topic}
      onClose={onClose}
      form={
        <>
          {scope.field}
          <div className="columns">
            <TextField
              label={text.target}
              placeholder={text.targetDefault}
              value={to}
              onChange={setTo}
            />
            <TextField
              label={text.header}
              placeholder={text.headerDefault}
              value={header}
              onChange={setHeader}
            />
          </div>
        </>
      }
    />
  );
}

export function ReplayGroup(
  { id, onClose }: { readonly id: string; readonly onClose: () => void },
) {
  const text = useText();
  return (
    <ReplayDialog
      title={text.groupTitle(id)}
      description={text.groupDescription}
      url={path("groups", id, "replay")}
      body={{}}
      onClose={onClose}
    />
  );
}
