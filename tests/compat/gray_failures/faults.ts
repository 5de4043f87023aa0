/** The faults. Each one proves that it took effect, so that no check passes on a healthy cluster. */
import { eventually, until, WaitTimeoutError } from "../../../lib/testing/wait.ts";
import type { NameServerState } from "../../support/network/name_server.ts";
import { mustRun, succeeds } from "../../support/processes/run.ts";
import { requireTrue } from "../report.ts";
import type { Cause } from "./diagnosis.ts";
import type { Lab } from "./lab.ts";
import { type LabNode, PORTS } from "./lab_node.ts";
import type { Load } from "./load.ts";
import { freezeDisk, limitCpu, waitsForFrozenDisk } from "./machine.ts";

/** It is below the resolver's timeout of five seconds, so lookups succeed. */
const SLOW_LOOKUP_MS = 4000;
/** Kafka may be unable to elect a controller until its name servers are repaired. */
const KAFKA_PAUSE_MS_MAX = 20_000;
const LOSS_PERCENT = 20;
/** Two thirds of the producer's rate. */
const SLOW_LINK_KILOBITS_PER_SECOND = 800;
const ROUND_TRIP_MS = 150;
/** At the normal rate, a tenth of a core is enough. */
const CPU_LOAD_FACTOR = 10;

export interface Scene {
  readonly lab: Lab;
  readonly load: Load;
  /** The active controller before the fault. Every node leads partitions. */
  readonly controller: LabNode;
  /** One of the other nodes. */
  readonly voter: LabNode;
  /** Disposing of it repairs the fault. It already heals the network. */
  readonly repairs: AsyncDisposableStack;
}

/** Injects a fault, and returns the cause that `cluster status` must name. */
type Fault = (scene: Scene) => Promise<Cause>;

const hostsOf = (nodes: readonly LabNode[]) => nodes.map(({ host }) => host);
const lookup = ({ wrapper, name }: LabNode) => [...wrapper, "getent", "ahostsv4", name];

function waitForAffectedPackets({ network }: Lab): Promise<void> {
  return until(async () => await network.affectedPackets() > 0, "the fault affects a packet");
}

/** A busy machine cannot fail this, because it is a lower bound. */
async function requireDelay(command: readonly string[], delayMs: number): Promise<void> {
  const startMs = performance.now();
  await mustRun(command);
  requireTrue(performance.now() - startMs >= delayMs, `${command.join(" ")} was not delayed`);
}

async function degradeNameServers({ lab, repairs }: Scene, fault: Partial<NameServerState>) {
  for (const server of lab.nameServers) {
    await server.update(fault);
    repairs.defer(() => server.update({ delayMs: 0, isFailing: false }));
  }
}

/** Pauses the active controller until it is replaced, so that the nodes need new connections. */
async function failOver({ lab, controller }: Scene): Promise<void> {
  const isKafka = lab.system === "Kafka";
  controller.process.signal("SIGSTOP");
  try {
    await eventually("another node becomes the active controller", async () => {
      for (const node of lab.peersOf(controller)) {
        if (await node.storedController() === node.id) return true;
      }
    }, isKafka ? KAFKA_PAUSE_MS_MAX : undefined);
  } catch (error) {
    if (!(isKafka && error instanceof WaitTimeoutError)) throw error;
  } finally {
    controller.process.signal("SIGCONT");
  }
}

async function throttle({ voter, repairs }: Scene, cores: number): Promise<void> {
  const limit = repairs.use(await limitCpu(voter.process.pid, cores));
  await until(async () => await limit.throttledPeriods() > 0, "the node is throttled");
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  "healthy": () => Promise.resolve({ kind: "none" }),

  async "dead-dns"(scene) {
    const { lab, voter } = scene;
    await lab.network.isolate(lab.nameServers[0].host);
    await requireDelay(lookup(voter), SLOW_LOOKUP_MS);
    await failOver(scene);
    return { kind: "dns" };
  },

  async "slow-dns"(scene) {
    await degradeNameServers(scene, { delayMs: SLOW_LOOKUP_MS });
    await requireDelay(lookup(scene.voter), SLOW_LOOKUP_MS);
    await failOver(scene);
    return { kind: "dns" };
  },

  async "failing-dns"(scene) {
    await mustRun(lookup(scene.voter));
    await degradeNameServers(scene, { isFailing: true });
    requireTrue(!await succeeds(lookup(scene.voter)), "lookups still succeed");
    await failOver(scene);
    return { kind: "dns" };
  },

  async "one-resolver"(scene) {
    const { lab, controller } = scene;
    await lab.network.isolate(lab.nameServers[0].host, [controller.host]);
    await requireDelay(lookup(controller), SLOW_LOOKUP_MS);
    await failOver(scene);
    return { kind: "dns", id: controller.id };
  },

  async "replication-port"({ lab, voter }) {
    await lab.network.drop({ to: [voter.host], port: PORTS.REPLICATION });
    await waitForAffectedPackets(lab);
    return { kind: "node", id: voter.id };
  },

  async "controller-port"({ lab, controller }) {
    await lab.network.drop({ to: [controller.host], port: PORTS.CONTROLLER });
    await waitForAffectedPackets(lab);
    return { kind: "node", id: controller.id };
  },

  async "controller-link"({ lab, controller, voter }) {
    await lab.network.drop({ from: [voter.host], to: [controller.host], port: PORTS.CONTROLLER });
    await waitForAffectedPackets(lab);
    return { kind: "node", id: voter.id };
  },

  async "loss"({ lab, voter }) {
    await lab.network.isolate(voter.host, hostsOf(lab.peersOf(voter)), LOSS_PERCENT);
    await waitForAffectedPackets(lab);
    return { kind: "node", id: voter.id };
  },

  async "slow-link"({ lab, voter }) {
    await lab.network.limitRate(voter.host, SLOW_LINK_KILOBITS_PER_SECOND);
    await waitForAffectedPackets(lab);
    return { kind: "node", id: voter.id };
  },

  async "round-trip"({ lab, repairs }) {
    repairs.use(await lab.network.delay(hostsOf(lab.nodes), ROUND_TRIP_MS / 2));
    for (const node of lab.nodes) {
      for (const { address } of hostsOf(lab.peersOf(node))) {
        const connect = ["bash", "-c", `: </dev/tcp/${address}/${PORTS.CLIENT}`];
        await requireDelay([...node.host.wrapper, ...connect], ROUND_TRIP_MS);
      }
    }
    return { kind: "none" };
  },

  async "stalled-disk"({ voter, repairs }) {
    repairs.use(await freezeDisk(voter.disk));
    voter.wasDiskFrozen = true;
    await until(() => waitsForFrozenDisk(voter.process.pid), "the node waits for its disk");
    return { kind: "node", id: voter.id, mayHang: true };
  },

  async "new-address"({ lab, controller }) {
    // The link goes first, so that no peer sees its connections close.
    await controller.host[Symbol.asyncDispose]();
    await controller.process.kill();
    controller.host = await lab.network.addHost();
    await lab.publishAddresses();
    await controller.start();
    return { kind: "transient" };
  },

  async "cpu-limit"(scene) {
    scene.repairs.use(await scene.load.multiply(CPU_LOAD_FACTOR));
    await throttle(scene, 0.1);
    return { kind: "node", id: scene.voter.id };
  },

  async "cpu-starved"(scene) {
    await throttle(scene, 0.01);
    return { kind: "node", id: scene.voter.id, mayHang: true };
  },
};
