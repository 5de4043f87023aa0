/** The faults of the availability benchmark. Each affects one node. */
import type { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { pick } from "../../tests/support/damage/file_damage.ts";
import type { NamespaceNetwork } from "../../tests/support/network/namespace_network.ts";
import { BROKER_PORT, CONTROLLER_PORT, type FaultyNode } from "./faulty_node.ts";

export const DAY_SECONDS = 86_400;
/** The fault that also separates a node from its clients. */
export const ISOLATION = "isolation";
/** The fault that isolates a node from its peers, while its clients still reach it. */
export const BLOCKED_PEERS = "blocked peers";
export const PAUSE_MS = 2500;
const LOSS_PERCENT = 20;
/** The forward step exceeds the retention of seven days. */
const CLOCK_STEPS_SECONDS = [8 * DAY_SECONDS, -1800];
export const SLOW_LINK_KILOBITS_PER_SECOND = 800;

interface FaultContext {
  readonly node: FaultyNode;
  readonly peers: readonly FaultyNode[];
  readonly network: NamespaceNetwork;
  readonly topics: readonly string[];
  readonly random: SeededRandom;
}

/** May return details for the progress output. */
type Fault = (context: FaultContext) => Promise<void> | string | void;

const hostsOf = (nodes: readonly FaultyNode[]) => nodes.map(({ host }) => host);

export const NETWORK_FAULTS: Readonly<Record<string, Fault>> = {
  "blocked replication port": ({ node, peers, network }) =>
    network.drop({ from: hostsOf(peers), to: [node.host], port: BROKER_PORT }),
  // Blocking only the node's own port would have no effect unless it is the active controller.
  "blocked controller port": async ({ node, peers, network }) => {
    await network.drop({ to: [node.host], port: CONTROLLER_PORT });
    await network.drop({ from: [node.host], to: hostsOf(peers), port: CONTROLLER_PORT });
  },
  [ISOLATION]: ({ node, network }) => network.isolate(node.host),
  [BLOCKED_PEERS]: ({ node, peers, network }) => network.isolate(node.host, hostsOf(peers)),
  "packet loss": ({ node, peers, network }) =>
    network.isolate(node.host, hostsOf(peers), LOSS_PERCENT),
  "slow link": ({ node, network }) => network.limitRate(node.host, SLOW_LINK_KILOBITS_PER_SECOND),
};

export const FAULTS: Readonly<Record<string, Fault>> = {
  "damage": ({ node, topics, random }) => node.damage(topics, random),
  "full disk": ({ node }) => node.fillDisk(),
  "hung fsync": ({ node }) => node.interpose({ isHung: true }),
  "clock step": ({ node, random }) => {
    const clockStepSeconds = pick(random, CLOCK_STEPS_SECONDS);
    node.interpose({ clockStepSeconds });
    return `${clockStepSeconds} s`;
  },
  "kill": ({ node }) => node.kill(),
  "pause": ({ node }) => node.pause(PAUSE_MS),
  ...NETWORK_FAULTS,
};
