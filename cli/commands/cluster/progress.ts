/** Formats the progress of reassignments, and waits for them. */
import {
  ProgressMeter,
  type ProgressSummary,
  type ReassignmentReport,
} from "../../../client/admin/reassignment/progress.ts";
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { InputError } from "../../command.ts";
import { printError, Progress } from "../../format/output.ts";
import { sizeText } from "../../format/size.ts";
import { onInterrupt } from "../../node/signals.ts";

const POLL_MS = 500;

/** If standard error is not a terminal: the interval between progress lines, and the delay of the first. */
const LOG_INTERVAL_MS = 10_000;
const FIRST_LOG_MS = 2_000;

/** How long the cluster may be unreachable before the command stops waiting. */
const OUTAGE_MS_MAX = 120_000;

const STILL_RUNNING = "The reassignments continue in the cluster.\n" +
  "  To watch them:   takhin cluster reassignments --watch\n" +
  "  To cancel them:  takhin cluster cancel";

export const rateText = (bytesPerSecond: number): string => `${sizeText(bytesPerSecond)}/s`;

export function durationText(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  if (minutes === 0) return `${seconds}s`;
  return minutes < 60
    ? `${minutes}m ${seconds % 60}s`
    : `${Math.floor(minutes / 60)}h ${minutes % 60}m`;
}

/** Such as `3 of 8 partitions left, 1.2 GiB of 4.0 GiB, 47.7 MiB/s, ETA 1m 0s`. Unknown parts are omitted. */
export function summaryText(summary: ProgressSummary): string {
  const {
    partitionsLeft,
    partitionsTotal,
    bytesCopied,
    bytesTotal,
    bytesPerSecond,
    etaMs,
    waitingFor,
  } = summary;
  const parts = [`${partitionsLeft} of ${pluralize(partitionsTotal, "partition")} left`];
  if (bytesCopied !== null && bytesTotal !== null) {
    parts.push(`${sizeText(bytesCopied)} of ${sizeText(bytesTotal)}`);
  }
  if (waitingFor.length > 0) parts.push(`waiting for brokers that are down: ${waitingFor}`);
  else if (etaMs !== null) parts.push(rateText(bytesPerSecond!), `ETA ${durationText(etaMs)}`);
  else if (bytesPerSecond === 0) parts.push("no progress");
  return parts.join(", ");
}

/** Resolves after the poll interval. Unlike the clock's timers, it keeps the process alive. */
export function pollDelay(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, POLL_MS));
}

export interface WaitOptions {
  readonly meter?: ProgressMeter;
  /** Whether the wait is over (default: if no reassignment is left). */
  readonly isDone?: (report: ReassignmentReport) => boolean;
  /** Replaces the progress on standard error. */
  readonly onReport?: (report: ReassignmentReport) => void;
  /** Printed after the advice, if the wait ends early. */
  readonly note?: string;
}

/** Shows progress until the reassignments have ended. Throws `InputError` on an interrupt or a long outage. */
export async function waitForReassignments(
  cluster: ClusterClient,
  options: WaitOptions = {},
): Promise<void> {
  const { isDone = ({ summary }) => summary === null, onReport, note } = options;
  const stopped = (reason: string) =>
    new InputError(`${reason}. ${STILL_RUNNING}${note === undefined ? "" : `\n${note}`}`);
  const interrupted = Promise.withResolvers<never>();
  using _ = onInterrupt(() => interrupted.reject(stopped("interrupted")));
  const { clock } = cluster;
  const { meter = new ProgressMeter() } = options;
  let status = "";
  const progress = new Progress(() => status);
  let respondedMs = clock.monotonic();
  let loggedMs = respondedMs - LOG_INTERVAL_MS + FIRST_LOG_MS;
  try {
    for (;; await Promise.race([interrupted.promise, pollDelay()])) {
      try {
        const report = await Promise.race([interrupted.promise, meter.read(cluster)]);
        respondedMs = clock.monotonic();
        onReport?.(report);
        if (isDone(report)) return;
        status = summaryText(report.summary!);
      } catch (error) {
        if (!isRetriableError(error)) throw error;
        status = `failed to read the progress: ${error.message}`;
        if (clock.monotonic() - respondedMs > OUTAGE_MS_MAX) throw stopped(status);
      }
      if (onReport !== undefined) continue;
      progress.tick();
      if (Deno.stderr.isTerminal() || clock.monotonic() - loggedMs < LOG_INTERVAL_MS) continue;
      loggedMs = clock.monotonic();
      printError(status);
    }
  } finally {
    progress.end();
  }
}
