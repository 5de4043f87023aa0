/** One history: applications write during random faults, and then Progress and Agreement must hold. */
import { type EventCounts, runHistory, Simulation } from "../../core/simulation.ts";
import { checkAgreement, checkCommitted } from "./agreement.ts";
import { AgreementCluster } from "./cluster.ts";
import { FAULT_KINDS, type FaultKind, Faults } from "./faults.ts";
import { Model } from "./model.ts";
import { Progress } from "./progress.ts";
import { Reader } from "./reader.ts";
import { type Variant, VARIANTS, WRITTEN_TOPICS } from "./variant.ts";
import { Workload } from "./workload.ts";

const FAULTS_MAX = 4;
const FAULT_INTERVAL_MS_MAX = 1500;
const CONSUMER_THINK_MS_MAX = 500;
const HISTORY_MS_MAX = 200_000;

/** By default, consecutive seeds cycle through the variants, with all kinds of faults. */
export interface AgreementOptions extends Partial<Variant> {
  readonly kinds?: readonly FaultKind[];
}

async function run(cluster: AgreementCluster, kinds: readonly FaultKind[]): Promise<void> {
  const { sim } = cluster;
  const model = new Model(sim, cluster.variant);
  for (const { logListeners } of cluster.machines) {
    logListeners.push((_level, line) => model.onLogLine(line));
  }
  await cluster.start();
  const workload = new Workload(cluster, model);
  const progress = new Progress(cluster, model, workload);
  workload.start();
  sim.watch(progress.forbidFalseAlarms());
  const consumed = sim.watch(Promise.all(WRITTEN_TOPICS.map((topic) => {
    const client = cluster.createClient({ thinkTimeMsMax: CONSUMER_THINK_MS_MAX });
    return new Reader(client).follow(topic, () => workload.isStopping);
  })));
  const faults = new Faults(cluster, model, workload, kinds);
  for (let remaining = sim.between(1, FAULTS_MAX); remaining > 0; remaining--) {
    if (sim.chance(70)) await cluster.untilHealthy();
    await sim.sleep(sim.between(0, FAULT_INTERVAL_MS_MAX));
    await faults.injectOne();
  }
  await cluster.untilHealthy();
  sim.log("the faults have ended");
  await sim.sleep(sim.between(0, FAULT_INTERVAL_MS_MAX));
  await progress.check();
  checkCommitted(model, "a leader", (await consumed).flat());
  await checkAgreement(cluster, model);
  await progress.untilNoProblems();
  for (const write of model.writes) sim.count(`${model.visibilityOf(write)} write`);
}

/** Returns the event log. Throws `InvariantViolationError` if a check fails. */
export async function simulateAgreement(
  seed: number,
  counts: EventCounts,
  options: AgreementOptions = {},
): Promise<string> {
  const { kinds = FAULT_KINDS, ...variant } = { ...VARIANTS[seed % VARIANTS.length], ...options };
  const sim = new Simulation(seed, counts);
  const cluster = new AgreementCluster(sim, variant);
  const replay =
    `AGREEMENT_SEED=${seed} AGREEMENT_RUNS=1 (nodes: ${variant.nodes}, fsync: ${variant.fsync})`;
  try {
    return await runHistory(sim, replay, run(cluster, kinds), HISTORY_MS_MAX);
  } finally {
    for (const machine of cluster.machines) machine.crash("killed");
  }
}
