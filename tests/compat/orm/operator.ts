/** Watches the connectors during one migration, and follows the remedy of a problem that persists. */
import { describeProblem } from "../../../connect/data/task_problem.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { requireTrue } from "../report.ts";
import type { Deployment } from "./deployment.ts";

export const POLL_INTERVAL_MS = 500;
/** A problem can clear automatically with the source's next snapshot. */
const POLLS_BEFORE_ACTION = 30;
const DATABASES = { "shop-source": "shop", "shop-sink": "warehouse" };

export class Operator {
  /** Every problem, and every state other than `RUNNING`. */
  readonly alarms = new Set<string>();
  /** The problems whose remedies were followed. */
  readonly actions: string[] = [];
  private readonly api: ConnectApi;
  private pollsWithProblem = 0;

  constructor(private readonly deployment: Deployment) {
    this.api = new ConnectApi(`${deployment.httpUrl}/connect`);
  }

  /** Returns a current alarm, or null if there is none. */
  async poll(): Promise<string | null> {
    for (const [connector, database] of Object.entries(DATABASES)) {
      const { tasks: [{ state, trace, problems = [] }] } = await this.api.status(connector);
      if (state === "RUNNING" && problems.length === 0) continue;
      const alarm = `${connector} is ${state}: ${problems.map(describeProblem).join(" ") || trace}`;
      this.alarms.add(alarm);
      requireTrue(state !== "FAILED" || problems.length > 0, alarm);
      // A remedy takes time. If it has no effect, the caller times out.
      const problem = problems.find((each) => !this.actions.includes(describeProblem(each)));
      if (problem !== undefined && ++this.pollsWithProblem >= POLLS_BEFORE_ACTION) {
        this.pollsWithProblem = 0;
        this.actions.push(describeProblem(problem));
        await this.follow(problem.remedy, database);
      }
      return alarm;
    }
    this.pollsWithProblem = 0;
    return await this.pollHealth();
  }

  private async pollHealth(): Promise<string | null> {
    const health = await (await fetch(`${this.deployment.httpUrl}/health`)).text();
    if (!Object.keys(DATABASES).some((connector) => health.includes(connector))) return null;
    this.alarms.add(health);
    return health;
  }

  /** Runs the steps in backticks, up to the first alternative. */
  private async follow(remedy: string, database: string): Promise<void> {
    const steps = [...remedy.split(/Alternatively|Otherwise/)[0].matchAll(/`([^`]*)`/g)];
    requireTrue(steps.length > 0, `the remedy has no step to run: ${remedy}`);
    const role = database === "shop" ? "takhin" : "takhin_sink";
    for (const [, step] of steps) {
      if (!step.startsWith("takhin ")) await this.deployment.psql(role, database, step);
      else await this.deployment.shell(step.replace("SOURCE", "shop-source"));
    }
  }
}
