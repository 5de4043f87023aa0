/** Faults that accompany an operator's actions, one at a time. None of them destroys data. */
import type { Machine } from "../core/machine.ts";
import type { Deployment } from "../clusters/deployment.ts";

/** Short faults end before any timeout expires; long ones outlast the fetch timeout and failure detection. */
const DURATIONS_MS_MAX = [100, 1000, 2500];
const GAP_MS_MAX = 300;

type Disruption = (
  deployment: Deployment,
  victim: Machine,
  victims: readonly Machine[],
  duration: () => Promise<void>,
) => Promise<void>;

const DISRUPTIONS: readonly Disruption[] = [
  async function kill(_deployment, victim, _victims, duration) {
    victim.crash("killed");
    await duration();
    victim.start();
  },
  async function restart(_deployment, victim, _victims, duration) {
    await victim.stop();
    await duration();
    victim.start();
  },
  async function hang(_deployment, victim, _victims, duration) {
    victim.hang();
    await duration();
    victim.resume();
  },
  async function isolate({ sim, network }, victim, _victims, duration) {
    sim.log(`node ${victim.id} is isolated`);
    network.isolated.add(victim.address);
    await duration();
    network.heal();
    sim.log("the network heals");
  },
  async function blockLink({ sim, network }, victim, victims, duration) {
    const other = sim.pick(victims);
    if (other === victim) return;
    sim.log(`the link from node ${victim.id} to node ${other.id} is blocked`);
    network.block(victim.address, other.address);
    if (sim.chance(50)) network.block(other.address, victim.address);
    await duration();
    network.heal();
    sim.log("the network heals");
  },
];

/** Injects `count` faults that affect only `victims`. Each is undone before the next starts. */
export async function disrupt(
  deployment: Deployment,
  victims: readonly Machine[],
  count: number,
): Promise<void> {
  const { sim } = deployment;
  const duration = () => sim.sleep(sim.between(1, sim.pick(DURATIONS_MS_MAX)));
  for (let i = 0; i < count; i++) {
    await sim.sleep(sim.between(0, GAP_MS_MAX));
    const disruption = sim.pick(DISRUPTIONS);
    sim.count(`operator: ${disruption.name}`);
    await disruption(deployment, sim.pick(victims), victims, duration);
  }
}
