/** The overall progress of the reassignments. It renders nothing while there are none. */
import { useEffect, useRef, useState } from "react";
import type { ReassignmentList, ReassignmentSummary } from "../../../api/reassignments.ts";
import { useHasRole } from "../../data/me.ts";
import { useResource } from "../../data/resource.ts";
import { bytes, count, duration } from "../../format.ts";
import { linkTo, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Button, LinkButton } from "../../ui/button.tsx";
import { Callout } from "../../ui/notice.tsx";
import { Cancel } from "./cancel.tsx";
import { refreshBrokers } from "./plan_dialog.tsx";
import { byteRate, ChangeThrottle } from "./throttle.tsx";

const useText = texts({
  drain: (id: number) => `Draining broker ${id}`,
  rebalance: "Rebalancing",
  other: "Reassigning partitions",
  partitions: (left: number, all: number) =>
    `${count(left)} of ${pluralize(all, "partition")} left`,
  copied: (done: string, all: string) => `${done} of ${all}`,
  unknownSize: "Size unknown",
  eta: (time: string) => `About ${time} left`,
  throttle: (rate: string) => `Throttled to ${rate}`,
  waiting: (ids: string) => `Waiting for offline brokers: ${ids}. Restart them, or cancel.`,
  unknown: (cause: string) => `Reassignments are unknown: ${cause}`,
  details: "Details",
  changeThrottle: "Throttle…",
  cancel: "Cancel all…",
}, {
  drain: (id: number) => `正在迁出 Broker ${id}`,
  rebalance: "正在重新均衡",
  other: "正在重分配分区",
  partitions: (left: number, all: number) => `剩余 ${count(left)}/${count(all)} 个分区`,
  copied: (done: string, all: string) => `${done} / ${all}`,
  unknownSize: "大小未知",
  eta: (time: string) => `预计还需 ${time}`,
  throttle: (rate: string) => `限速 ${rate}`,
  waiting: (ids: string) => `正在等待离线的 Broker：${ids}。请重启它们，或取消重分配。`,
  unknown: (cause: string) => `无法获取分区重分配：${cause}`,
  details: "详情",
  changeThrottle: "限速…",
  cancel: "全部取消…",
});

export const PROGRESS_POLL_MS = 2_000;

type Copied = Pick<ReassignmentSummary, "bytesCopied" | "bytesTotal">;

/** Returns a formatter such as `1.2 GB of 4 GB`, which gives null if a size is unknown. */
export function useCopiedText(): (progress: Copied) => string | null {
  const { copied } = useText();
  return ({ bytesCopied, bytesTotal }) =>
    bytesCopied === null || bytesTotal === null
      ? null
      : copied(bytes(bytesCopied), bytes(bytesTotal));
}

function percentOf(
  { bytesCopied, bytesTotal, partitionsLeft, partitionsTotal }: ReassignmentSummary,
) {
  const fraction = bytesCopied !== null && bytesTotal
    ? bytesCopied / bytesTotal
    : 1 - partitionsLeft / partitionsTotal;
  return Math.min(100, Math.floor(100 * fraction));
}

function ProgressCard({ summary }: { readonly summary: ReassignmentSummary }) {
  const text = useText();
  const copied = useCopiedText();
  const isAdmin = useHasRole("admin");
  const showsDetails = useRoute().segments[1] === "reassignments";
  const [dialog, setDialog] = useState<"cancel" | "throttle" | null>(null);
  const { operation, bytesPerSecond, etaMs, throttleBytesPerSecond, waitingFor } = summary;
  const title = operation?.kind === "drain"
    ? text.drain(operation.broker!)
    : text[operation?.kind ?? "other"];
  const percent = percentOf(summary);
  const onClose = () => setDialog(null);
  const onDone = () => {
    onClose();
    refreshBrokers();
  };
  return (
    <section className="card" aria-label={title}>
      <div className="card-head">
        <h2>{title}</h2>
        <div className="page-actions">
          {!showsDetails && (
            <LinkButton small href={linkTo(["brokers", "reassignments"])}>
              {text.details}
            </LinkButton>
          )}
          {isAdmin && (
            <>
              <Button small onClick={() => setDialog("throttle")}>{text.changeThrottle}</Button>
              <Button small onClick={() => setDialog("cancel")}>{text.cancel}</Button>
            </>
          )}
        </div>
      </div>
      <div className="meter" role="progressbar" aria-label={title} aria-valuenow={percent}>
        <div style={{ width: `${percent}%` }} />
      </div>
      <div className="page-summary number">
        <span>{text.partitions(summary.partitionsLeft, summary.partitionsTotal)}</span>
        <span>{copied(summary) ?? text.unknownSize}</span>
        {bytesPerSecond !== null && <span>{byteRate(bytesPerSecond)}</span>}
        {etaMs !== null && <span>{text.eta(duration(Math.ceil(etaMs / 1000)))}</span>}
        {throttleBytesPerSecond !== null && (
          <span>{text.throttle(byteRate(throttleBytesPerSecond))}</span>
        )}
      </div>
      {waitingFor.length > 0 && <Callout>{text.waiting(waitingFor.join(", "))}</Callout>}
      {dialog === "cancel" && <Cancel onClose={onClose} onDone={onDone} />}
      {dialog === "throttle" && (
        <ChangeThrottle current={throttleBytesPerSecond} onClose={onClose} onDone={onDone} />
      )}
    </section>
  );
}

export function ReassignmentProgress() {
  const text = useText();
  const { data, error } = useResource<ReassignmentList>("reassignments?limit=1", {
    pollMs: PROGRESS_POLL_MS,
  });
  const isRunning = Boolean(data?.summary);
  const wasRunning = useRef(isRunning);
  useEffect(() => {
    if (wasRunning.current && !isRunning) refreshBrokers();
    wasRunning.current = isRunning;
  }, [isRunning]);
  if (error !== null) return error.status !== 0 && <Callout>{text.unknown(error.message)}</Callout>;
  return data?.summary && <ProgressCard summary={data.summary} />;
}
