/** A copy of a node's configuration is started by mistake on another machine, with an empty disk. */
import { CLIENT_PORT, CONTROLLER_PORT, type Machine } from "../../core/machine.ts";
import { Admin } from "./admin.ts";
import { checkCluster, isRegistered, listsAsVoter, untilHealthy } from "./checks.ts";
import type { Deployment } from "../../clusters/deployment.ts";
import { disrupt } from "../../faults/disruptions.ts";
import { PARTITIONS, TOPIC, Workload } from "./workload.ts";

const STRAY_ADDRESS = 9;
const POLL_MS = 10;

/** How long the stray process runs after the last fault, at most. */
const LINGER_MS_MAX = 2000;

/** Longer than a broker session. A stray process that advertises the original's address may never take over. */
const TAKEOVER_MS_MAX = 6000;

/** The time after which a service manager restarts a process that has exited. */
const RESTART_MS = 500;

function strayCopyOf(deployment: Deployment, original: Machine): Machine {
  const { id, roles } = original;
  const advertised = [
    roles !== "controller" && `PLAINTEXT://10.0.0.${id}:${CLIENT_PORT}`,
    roles !== "broker" && `CONTROLLER://10.0.0.${id}:${CONTROLLER_PORT}`,
  ].filter(Boolean).join();
  const config = { "advertised.listeners": deployment.world.chance(30) ? advertised : null };
  const voters = deployment.controllers.map(({ id }) => id);
  const stray = deployment.newMachine(id, voters, { address: STRAY_ADDRESS, roles, config });
  stray.mayExit = true;
  deployment.strays.push(stray);
  return stray;
}

/** Fails the history if `original` loses its vote or its broker registration before `isOver`. */
async function watchOriginal(deployment: Deployment, original: Machine, isOver: () => boolean) {
  const { world, machines } = deployment;
  for (; !isOver(); await world.pause(POLL_MS)) {
    for (const { id, broker } of machines) {
      if (broker === null) continue;
      if (original.roles !== "broker" && !listsAsVoter(broker, original.broker!)) {
        world.fail(`live voter ${original.id} was displaced, according to node ${id}`);
      }
      if (original.roles !== "controller" && !isRegistered(broker, original.broker!)) {
        world.fail(`live broker ${original.id} was displaced, according to node ${id}`);
      }
    }
  }
}

/** Keeps `original` away until the stray process has replaced it, and then brings it back. */
async function awaitTakeover({ world, network }: Deployment, original: Machine, stray: Machine) {
  if (world.chance(50)) original.end("killed");
  world.tell(`node ${original.id} is isolated`);
  network.isolated.add(original.address);
  const deadlineMs = world.nowMs + TAKEOVER_MS_MAX;
  while (stray.broker === null && world.nowMs < deadlineMs) await world.pause(POLL_MS);
  await world.pause(world.between(0, LINGER_MS_MAX));
  network.heal();
  world.tell("the network heals");
  original.start();
}

export async function duplicateNodeId(deployment: Deployment): Promise<void> {
  const { world, machines } = deployment;
  await deployment.startCluster(0);
  await new Admin(deployment).createTopic(TOPIC, PARTITIONS.length, 3);
  await untilHealthy(deployment);
  const workload = new Workload(deployment, "p");
  const original = world.pick(machines);
  const stray = strayCopyOf(deployment, original);

  // If the original is unreachable for a while, the stray looks like its replacement and may take over.
  const isOriginalLive = world.chance(50);
  const others = machines.filter((machine) => machine !== original);
  let isOver = false;
  if (isOriginalLive) world.watch(watchOriginal(deployment, original, () => isOver));
  else deployment.allowExit(original, /node\.id|epoch has changed/);
  world.watch((async () => {
    await world.pause(world.between(0, RESTART_MS));
    for (; !isOver; await world.pause(RESTART_MS)) {
      if (stray.isUp) continue;
      world.tell(`a stray copy of node ${original.id} starts`);
      stray.start().then((broker) => broker && world.count("operator: stray took over"));
    }
  })());
  if (!isOriginalLive && world.chance(60)) await awaitTakeover(deployment, original, stray);
  const victims = isOriginalLive ? others : [original, original, world.pick(others)];
  await disrupt(deployment, victims, world.between(isOriginalLive ? 0 : 1, 3));
  await world.pause(world.between(0, LINGER_MS_MAX));
  isOver = true;
  world.tell("the operator stops the stray process");
  if (world.chance(50)) await stray.stop();
  stray.end("killed");
  await checkCluster(deployment, [workload]);
}
