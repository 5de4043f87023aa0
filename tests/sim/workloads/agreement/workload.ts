/** Runs the applications, and decides which of them survive an outage. */
import { type Application, OffsetApplication, ProducerApplication } from "./applications.ts";
import type { AgreementCluster } from "./cluster.ts";
import type { Model } from "./model.ts";
import { TRANSACTION_TIMEOUT_MS } from "./variant.ts";

const IDLE_POLL_MS = 50;

export class Workload {
  readonly applications: readonly Application[];
  /** The applications that have not yet finished their last operation. */
  readonly running = new Set<Application>();
  isStopping = false;
  private readonly idleUntilMs = new Map<Application, number>();

  constructor(private readonly cluster: AgreementCluster, model: Model) {
    const client = () =>
      cluster.createClient({ thinkTimeMsMax: cluster.sim.pick([50, 100, 250, 500]) });
    this.applications = [
      new ProducerApplication(client(), model, "v1", 1),
      new ProducerApplication(client(), model, "v2", 2),
      new ProducerApplication(client(), model, "idempotent", null),
      new OffsetApplication(client(), model),
    ];
  }

  start(): void {
    for (const application of this.applications) this.cluster.sim.watch(this.run(application));
  }

  private async run(application: Application): Promise<void> {
    const { sim } = this.cluster;
    this.running.add(application);
    while (!this.isStopping) {
      if (sim.nowMs < (this.idleUntilMs.get(application) ?? 0)) await sim.sleep(IDLE_POLL_MS);
      else await application.step();
    }
    this.running.delete(application);
  }

  /** Kills each application with this probability. Some stay idle, so that no later write ends their transaction. */
  disrupt(killPercent: number): void {
    const { sim } = this.cluster;
    for (const application of this.applications) {
      if (sim.chance(killPercent)) application.kill();
      const idleMs = sim.chance(25) ? sim.between(0, 3 * TRANSACTION_TIMEOUT_MS) : 0;
      this.idleUntilMs.set(application, sim.nowMs + idleMs);
    }
  }
}
