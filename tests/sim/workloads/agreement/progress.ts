/** Progress: every producer, consumer and group advances, or `/health` names the partition and its remedy works. */
import {
  abortHangingTransaction,
  findHangingTransactions,
} from "../../../../client/admin/hanging_transactions.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Problem } from "../../../../services/host.ts";
import { reportedProblems } from "../../checks/reported_problems.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import type { Application } from "./applications.ts";
import type { AgreementCluster } from "./cluster.ts";
import type { Model } from "./model.ts";
import { WRITTEN_TOPICS } from "./variant.ts";
import type { Workload } from "./workload.ts";

const HANGING = "transactionHanging";
const HEALTH_POLL_MS = 250;

/** One restart ends the transaction whose marker is fenced, and the next one gets a new producer ID. */
const RESTARTS_MAX = 2;

/** These report the effects of a power failure. Nothing is stuck. */
const LOSS_REPORTS: readonly string[] = ["transactionInDoubt"];

export class Progress {
  constructor(
    private readonly cluster: AgreementCluster,
    private readonly model: Model,
    private readonly workload: Workload,
  ) {}

  private get problems(): Problem[] {
    return this.cluster.machines.flatMap(({ broker }) => broker ? reportedProblems(broker) : []);
  }

  /** Runs until a fault occurs after which a transaction may hang. */
  async forbidFalseAlarms(): Promise<void> {
    const { sim } = this.cluster;
    while (!this.model.mayHang) {
      const alarm = this.problems.find(({ code }) => code === HANGING);
      if (alarm !== undefined) sim.fail(`nothing may hang, but /health reports: ${alarm.problem}`);
      await sim.sleep(HEALTH_POLL_MS);
    }
  }

  /** Stops the workload. Afterward, no transaction is open. */
  async check(): Promise<void> {
    const { workload } = this;
    workload.isStopping = true;
    await this.untilFinished(workload.running);
    // This precedes the probes, because their writes can end a hanging transaction.
    await this.untilStable();
    const probing = new Set(workload.applications);
    for (const application of probing) {
      this.cluster.sim.watch(this.probe(application).then(() => probing.delete(application)));
    }
    await this.untilFinished(probing);
    await this.untilStable();
  }

  untilNoProblems(): Promise<void> {
    return this.cluster.untilResolved(() => {
      const found = this.problems.find(({ code }) =>
        !(this.model.mayHang && LOSS_REPORTS.includes(code))
      );
      return found === undefined ? null : `/health still reports ${found.code}: ${found.problem}`;
    });
  }

  private async probe(application: Application): Promise<void> {
    for (let restarts = 0; !await application.probe(); restarts++) {
      if (restarts === RESTARTS_MAX) {
        const { name, status } = application;
        throw new InvariantViolationError(
          `no progress: ${name} fails after ${restarts} restarts (${status})`,
        );
      }
      application.kill();
    }
  }

  private untilFinished(pending: ReadonlySet<Application>): Promise<void> {
    return this.withRemedy(() =>
      Array.from(pending, ({ name, status }) => `${name} is stuck (${status})`)
    );
  }

  private untilStable(): Promise<void> {
    const { cluster } = this;
    return this.withRemedy(() =>
      cluster.machines.flatMap((machine) =>
        WRITTEN_TOPICS.filter((topic) => {
          const log = cluster.replicaOn(machine, topic)?.log;
          return log === undefined || log.lastStableOffset < log.logEndOffset;
        }).map((topic) => `the last stable offset of ${topic} is stuck on node ${machine.id}`)
      )
    );
  }

  /** Waits until nothing is stuck, while an operator acts only on what `/health` names. */
  private withRemedy(findStuck: () => readonly string[]): Promise<void> {
    return this.cluster.untilResolved(async () => {
      const stuck = findStuck();
      if (stuck.length === 0) return null;
      const reports = this.problems.filter(({ code }) => code === HANGING).map((it) => it.problem);
      for (const topic of WRITTEN_TOPICS) {
        if (this.model.mayHang && reports.some((text) => text.includes(`${topic}-0`))) {
          await this.abortHanging(topic);
        }
      }
      return `${stuck.join("; ")}, and /health reports ${reports.join(" ") || "no transaction"}`;
    });
  }

  private async abortHanging(topic: string): Promise<void> {
    const { sim } = this.cluster;
    const client = this.cluster.createClusterClient();
    try {
      for (const each of (await findHangingTransactions(client, { topic })).hanging) {
        await abortHangingTransaction(client, each);
        sim.log(`the operator aborted ${JSON.stringify(each)}`);
        sim.count("hanging transaction aborted");
      }
    } catch (error) {
      // A producer may have ended the transaction first. If not, the caller retries.
      if (!(error instanceof KafkaError)) throw error;
      sim.log(`the operator's abort failed: ${error}`);
    } finally {
      client.close();
    }
  }
}
