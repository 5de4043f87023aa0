/** `cluster wait`: blocks until nodes are back in sync, for rolling restarts. */
import { isRetriableError } from "../../../client/cluster.ts";
import { NodeSyncCheck } from "../../../client/admin/node_sync.ts";
import { type Command, ExitCode, InputError, JSON_OPTION } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printError, Progress } from "../../format/output.ts";
import { nodeId } from "./node_id.ts";
import { printResult } from "./result.ts";

const TIMEOUT_SECONDS_DEFAULT = 600;
const POLL_MS = 500;

/** Without a terminal, the reason is printed at this interval. */
const POLLS_PER_REPORT = 10;

/** `setTimeout` fires immediately if its delay is larger than this. */
const TIMER_MS_MAX = 2 ** 31 - 1;

const TIMED_OUT = Symbol("timed out");

async function pendingReason(check: NodeSyncCheck): Promise<string | null> {
  try {
    return await check.pendingReason();
  } catch (error) {
    // Connection failures and controller elections are expected while a node restarts. That includes
    // failed authentication, because a broker may not have received a new password yet.
    if (isRetriableError(error)) return error.message;
    throw error;
  }
}

/** Throws `InputError` with the last reason on timeout, even if a request is still in flight. */
async function waitUntilInSync(check: NodeSyncCheck, timeoutSeconds: number): Promise<void> {
  const deadline = Promise.withResolvers<typeof TIMED_OUT>();
  const timeoutMs = Math.min(timeoutSeconds * 1000, TIMER_MS_MAX);
  const deadlineTimer = setTimeout(() => deadline.resolve(TIMED_OUT), timeoutMs);
  let pollTimer: ReturnType<typeof setTimeout> | undefined;
  let reason = "no response from the active controller";
  const progress = new Progress(() => reason);
  try {
    for (let polls = 1;; polls++) {
      const result = await Promise.race([deadline.promise, pendingReason(check)]);
      if (result === null) return;
      if (result === TIMED_OUT) break;
      reason = result;
      progress.tick();
      const isDue = polls % POLLS_PER_REPORT === 0;
      if (isDue && !Deno.stderr.isTerminal()) printError(`Still waiting: ${reason}`);
      const delay = new Promise((resolve) => pollTimer = setTimeout(resolve, POLL_MS));
      if (await Promise.race([deadline.promise, delay]) === TIMED_OUT) break;
    }
  } finally {
    clearTimeout(deadlineTimer);
    clearTimeout(pollTimer);
    progress.end();
  }
  throw new InputError(`timed out after ${timeoutSeconds} s: ${reason}`);
}

export const clusterWait: Command = {
  name: "cluster wait",
  summary: "Wait until nodes are in the ISR of all their partitions",
  usage: "cluster wait [NODE]... [--timeout SECONDS] [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    timeout: {
      value: "SECONDS",
      summary: `Exit with code 1 after this time (default: ${TIMEOUT_SECONDS_DEFAULT})`,
    },
    json: JSON_OPTION,
  },
  notes:
    "Without NODE, wait for every broker and voter. Each node must also have caught up with the\n" +
    "metadata log. Replicas that a reassignment is still adding are ignored, and so are topics\n" +
    "that you lack the Describe permission for.",
  run(args) {
    const ids = args.positional.map(nodeId);
    const timeoutSeconds = args.integer("timeout", 1) ?? TIMEOUT_SECONDS_DEFAULT;
    return withCluster(args, async (cluster) => {
      await waitUntilInSync(new NodeSyncCheck(cluster, ids), timeoutSeconds);
      const isAll = ids.length === 0;
      const lines = isAll ? ["All nodes are in sync."] : ids.map((id) => `Node ${id} is in sync.`);
      printResult(args, { inSync: true, nodes: isAll ? null : ids }, lines);
      return ExitCode.OK;
    });
  },
};
