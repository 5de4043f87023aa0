/** The faults of mirror histories. Each one is undone before it returns. */
import type { Machine } from "../../core/machine.ts";
import type { Pair } from "./pair.ts";
import { awaitResolved, type Site } from "./site.ts";
import { TOPICS } from "./source_topics.ts";

/** The longest faults outlast the broker session and the mirror's poll interval. */
const DURATIONS_MS_MAX = [100, 1000, 2500, 6000];
const BROKEN_CONNECTIONS = 20;

const hold = ({ sim }: Pair): Promise<void> =>
  sim.sleep(sim.between(1, sim.pick(DURATIONS_MS_MAX)));

type NodeFault = (pair: Pair, site: Site, victim: Machine) => Promise<void>;

/** None of these loses a committed record. */
const NODE_FAULTS: readonly NodeFault[] = [
  async function kill(pair, _site, victim) {
    pair.crash(victim);
    await hold(pair);
    await victim.start();
  },
  async function losePower(pair, site, victim) {
    // The source has a topic with `min.insync.replicas=1`, of which the victim may have the only copy.
    const mayHaveOnlyCopy = site === pair.source && site.healthProblem() !== null;
    pair.crash(victim, mayHaveOnlyCopy ? "killed" : "power lost");
    await hold(pair);
    await victim.start();
    await awaitResolved(pair.sim, () => site.healthProblem());
  },
  async function killAtDiskWrite(pair, site, victim) {
    // The ledger cannot read a node during a write, and must see the source's commits before the mirror's.
    if (site === pair.source) pair.crash(victim);
    else await victim.killAtDiskWrite(pair.sim.between(0, 10), hold(pair));
    await victim.start();
  },
  function slowDisk(pair, _site, victim) {
    return victim.slowDisk(hold(pair));
  },
  async function killAll(pair, site) {
    for (const machine of site.machines) pair.crash(machine);
    await hold(pair);
    await site.start();
  },
  async function restart(pair, _site, victim) {
    await victim.stop();
    await hold(pair);
    await victim.start();
  },
  async function hang(pair, _site, victim) {
    victim.hang();
    await hold(pair);
    victim.resume();
  },
  async function isolate(pair, _site, victim) {
    pair.network.isolated.add(victim.address);
    await hold(pair);
    pair.network.isolated.delete(victim.address);
  },
  /** Clients and the other cluster still reach the victim, whose metadata becomes stale. */
  function isolateFromPeers(pair, site, victim) {
    const peers = site.ids.filter((id) => id !== victim.id);
    return whileBlocked(pair, [victim.id], peers, () => hold(pair));
  },
  function separateClusters(pair) {
    return whileSeparated(pair, () => hold(pair));
  },
  async function breakConnections({ sim, network }) {
    for (let i = 0; i < BROKEN_CONNECTIONS && network.breakOne(); i++) {
      await sim.sleep(sim.between(0, 20));
    }
  },
];

/** Blocks the links between the clusters. Clients and commands still reach both. */
export function whileSeparated(pair: Pair, work: () => Promise<void>): Promise<void> {
  return whileBlocked(pair, pair.source.ids, pair.mirror.ids, work);
}

async function whileBlocked(
  { sim, network }: Pair,
  left: readonly number[],
  right: readonly number[],
  work: () => Promise<void>,
): Promise<void> {
  const links = left.flatMap((a) => right.flatMap((b) => [[a, b], [b, a]]));
  sim.log(`nodes ${left} cannot reach nodes ${right}`);
  for (const [from, to] of links) network.block(from, to);
  await work();
  for (const [from, to] of links) network.unblock(from, to);
  sim.log(`nodes ${left} reach nodes ${right} again`);
}

/** Injects a random fault into the controller, a partition leader or a group coordinator. */
export async function injectNodeFault(pair: Pair, site: Site): Promise<void> {
  const { sim } = pair;
  const leaders = site.partitionsOf([...TOPICS, "__consumer_offsets"])
    .flatMap((each) => site.leaderOf(each)?.node ?? []);
  const target = sim.chance(40) ? site.controller?.id : sim.pick(leaders);
  const victim = site.node(target ?? sim.pick(site.ids));
  const fault = sim.pick(NODE_FAULTS);
  sim.log(`fault: ${fault.name}, node ${victim.id}`);
  sim.count(`${site.name}: ${fault.name}`);
  await fault(pair, site, victim);
}
