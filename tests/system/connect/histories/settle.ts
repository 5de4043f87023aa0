/** The invariant: the copy becomes equal to the source, with no other help than the allowed remedies. */
import { describeProblem, type TaskProblem } from "../../../../connect/data/task_problem.ts";
import { assert } from "../../../../lib/testing/assert.ts";
import { WaitTimeoutError, waitUntil } from "../../../../lib/testing/wait.ts";
import type { ConnectorStatus } from "../../../../services/connect/core/statuses.ts";
import { findDifference } from "./compare.ts";
import type { Side } from "./guide.ts";
import { isWait } from "./incidents.ts";
import { type Pipeline, SIDES } from "./pipeline.ts";
import { applyRemedy } from "./remedies.ts";

const POLL_INTERVAL_MS = 400;
const SETTLE_MS_MAX = Number(Deno.env.get("CDC_SETTLE_MS") ?? 120_000);

/** A status can still show a problem shortly after its remedy. */
const POLLS_BEFORE_REPEAT = 12;
/** Several migrations of a table can cause the same problem. */
const REPEATS_MAX = 4;

/** A write to this table follows all earlier changes, so tables that are only briefly equal do not pass. */
export const BARRIER_SQL = "CREATE TABLE barrier (id serial PRIMARY KEY)";
const BARRIERS = 2;

class Settlement {
  /** Why the pipeline has not settled. */
  obstacle: string | null = null;
  private readonly applied = new Map<string, { count: number; poll: number }>();
  private polls = 0;
  private barriers = 0;

  constructor(private readonly pipeline: Pipeline, private readonly tables: readonly string[]) {}

  async poll(): Promise<boolean> {
    const { source, sink } = this.pipeline.databases;
    this.polls++;
    const obstacles = [];
    for (const side of SIDES) obstacles.push(await this.checkTask(side));
    this.obstacle = obstacles.find((each) => each !== null) ?? await this.pendingSnapshot() ??
      await findDifference(source, sink, [
        "barrier",
        ...this.barriers === BARRIERS ? this.tables : [],
      ]);
    if (this.obstacle !== null) return false;
    if (this.barriers++ === BARRIERS) return true;
    await source.query("INSERT INTO barrier DEFAULT VALUES");
    return false;
  }

  private async pendingSnapshot(): Promise<string | null> {
    const { snapshots } = await this.pipeline.call<{ snapshots: { state: string }[] }>(
      "source",
      "GET",
      "snapshots",
    );
    return snapshots.some(({ state }) => state === "PENDING") ? "a snapshot is pending" : null;
  }

  private async checkTask(side: Side): Promise<string | null> {
    const { tasks: [task] } = await this.pipeline.call<ConnectorStatus>(side, "GET", "status");
    const { state, trace, problems = [] } = task;
    if (state === "RUNNING" && problems.length === 0) return null;
    assert(
      state !== "FAILED" || problems.length > 0,
      `the ${side} failed with no problem: ${trace}`,
    );
    const alarms = problems.filter((problem) => !isWait(problem));
    this.pipeline.allowance.check({ stops: state === "FAILED" ? [trace!] : [], alarms });
    const isIdle = state === "RUNNING" && await this.pendingSnapshot() === null;
    if (state === "FAILED" || isIdle) {
      if (state === "FAILED") this.pipeline.lastTrace = trace;
      let hasApplied = false;
      for (const problem of alarms) hasApplied = await this.remedy(side, problem) || hasApplied;
      if (hasApplied && state === "FAILED") {
        await this.pipeline.call(side, "POST", "restart?includeTasks=true&onlyFailed=true");
      }
    }
    return `the ${side} has the status ${JSON.stringify(task)}`;
  }

  /** Returns whether it applied the remedy. It does so only once `/health` shows it too. */
  private async remedy(side: Side, problem: TaskProblem): Promise<boolean> {
    const { pipeline, applied, polls } = this;
    const text = `${side} problem ${problem.code}: ${describeProblem(problem)}`;
    const { count, poll } = applied.get(text) ?? { count: 0, poll: -Infinity };
    if (polls < poll + POLLS_BEFORE_REPEAT) return false;
    const health = await (await fetch(`${pipeline.servers.node.httpUrl}/health`)).text();
    if (!health.includes(JSON.stringify(problem.remedy).slice(1, -1))) return false;
    assert(problem.table !== null, `no table is named by the ${text}`);
    assert(count < REPEATS_MAX, `the remedy does not resolve the ${text}`);
    if (!pipeline.allowance.takeAction(problem)) return false;
    applied.set(text, { count: count + 1, poll: polls });
    pipeline.transcript.push(text);
    pipeline.remedied.push(problem.code);
    this.barriers = 0;
    await applyRemedy(pipeline, side, problem.remedy);
    return true;
  }
}

/** Resolves once the tables are equal, and both tasks run without problems. */
export async function settle(pipeline: Pipeline, tables: readonly string[]): Promise<void> {
  const settlement = new Settlement(pipeline, tables);
  const options = { intervalMs: POLL_INTERVAL_MS, timeoutMs: SETTLE_MS_MAX };
  // Each remedy restarts the timeout.
  for (let isSettled = false; !isSettled;) {
    const { length } = pipeline.remedied;
    const hasAdvanced = async (): Promise<boolean> => {
      isSettled = await settlement.poll();
      return isSettled || pipeline.remedied.length > length;
    };
    await waitUntil(hasAdvanced, "equal tables", options).catch((error) => {
      if (error instanceof WaitTimeoutError) error.message += `; ${settlement.obstacle}`;
      throw error;
    });
  }
  pipeline.transcript.push("the tables are equal");
}
