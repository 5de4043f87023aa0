/** Process faults. All nodes are running again when a fault returns. */
import type { Random } from "../../lib/random.ts";
import { sleep } from "../support/sleep.ts";
import type { ClusterProcesses } from "./processes.ts";

export interface FaultContext {
  readonly cluster: ClusterProcesses;
  readonly random: Random;
  /** The leader and a follower of one partition. */
  readonly leader: number;
  readonly follower: number;
  readonly controller: number;
  /** Resolves once every partition has acknowledged another write. */
  readonly progress: () => Promise<void>;
  /** Resolves once every replica is in the ISR. */
  readonly inSync: () => Promise<void>;
}

export type Fault = (context: FaultContext) => Promise<void>;

/** Returns a random integer from `min` up to, but not including, `max`. */
export const between = (random: Random, min: number, max: number) =>
  min + Math.floor(random.fraction() * (max - min));

/** The range of a pause's duration, in milliseconds. It can exceed the broker session timeout. */
const PAUSE_MS = [1_000, 15_000] as const;

async function killAndStart({ cluster, progress }: FaultContext, id: number): Promise<void> {
  await cluster.kill(id);
  await progress();
  await cluster.start(id);
}

async function pauseNode(context: FaultContext, id: number): Promise<void> {
  const { cluster, random, progress } = context;
  cluster.signal(id, "SIGSTOP");
  await sleep(between(random, ...PAUSE_MS));
  cluster.signal(id, "SIGCONT");
  await progress();
}

export const NODE_FAULTS = {
  "kill a leader": (context) => killAndStart(context, context.leader),
  "kill the controller": (context) => killAndStart(context, context.controller),
  "kill a follower": (context) => killAndStart(context, context.follower),
  "kill two nodes": async ({ cluster, random, leader, follower }) => {
    await cluster.kill(leader, follower);
    // A partition that lost two replicas accepts no writes until one is back.
    await sleep(between(random, 0, 3_000));
    await cluster.start(leader, follower);
  },
  "kill all nodes": async ({ cluster }) => {
    await cluster.kill(...cluster.ids);
    await cluster.start(...cluster.ids);
  },
  "pause a leader": (context) => pauseNode(context, context.leader),
  "pause a follower": (context) => pauseNode(context, context.follower),
  "pause the controller": (context) => pauseNode(context, context.controller),
  "rolling restart": async ({ cluster, progress, inSync }) => {
    for (const id of cluster.ids) {
      await inSync();
      await cluster.stop(id);
      await progress();
      await cluster.start(id);
    }
  },
  "wipe a follower": async ({ cluster, follower, progress, inSync }) => {
    await inSync(); // Otherwise, the wiped replica may be needed.
    await cluster.kill(follower);
    await Deno.remove(cluster.directoryOf(follower), { recursive: true });
    await progress();
    await cluster.start(follower);
  },
} as const satisfies Record<string, Fault>;
