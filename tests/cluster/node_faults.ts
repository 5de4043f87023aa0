/** What happens to the nodes of a cluster. Each leaves all of them running. */
import type { Random } from "../../lib/random.ts";
import { pause } from "../support/pause.ts";
import type { ClusterProcesses } from "./processes.ts";

export interface Scene {
  readonly cluster: ClusterProcesses;
  readonly random: Random;
  /** Who leads one of the partitions, and who follows there. */
  readonly leader: number;
  readonly follower: number;
  readonly controller: number;
  /** Fulfils once something more is acknowledged in every partition. */
  readonly progress: () => Promise<void>;
  /** Fulfils once every replica is in sync. */
  readonly inSync: () => Promise<void>;
}

export type Hurt = (scene: Scene) => Promise<void>;

/** A time in milliseconds between two bounds. */
export const between = (random: Random, least: number, most: number) =>
  least + Math.floor(random.fraction() * (most - least));

/** How long a process stands still, in milliseconds: up to the time of a session and beyond. */
const STILL_MS = [1_000, 15_000] as const;

async function killAndStart({ cluster, progress }: Scene, id: number): Promise<void> {
  await cluster.kill(id);
  await progress();
  await cluster.start(id);
}

async function standStill(scene: Scene, id: number): Promise<void> {
  const { cluster, random, progress } = scene;
  cluster.signal(id, "SIGSTOP");
  await pause(between(random, ...STILL_MS));
  cluster.signal(id, "SIGCONT");
  await progress();
}

export const HURTS = {
  "kill a leader": (scene) => killAndStart(scene, scene.leader),
  "kill the controller": (scene) => killAndStart(scene, scene.controller),
  "kill a follower": (scene) => killAndStart(scene, scene.follower),
  "kill two at once": async ({ cluster, random, leader, follower }) => {
    await cluster.kill(leader, follower);
    // What has most of its replicas there takes no writes until one is back.
    await pause(between(random, 0, 3_000));
    await cluster.start(leader, follower);
  },
  "kill all at once": async ({ cluster }) => {
    await cluster.kill(...cluster.ids);
    await cluster.start(...cluster.ids);
  },
  "a leader stands still": (scene) => standStill(scene, scene.leader),
  "a follower stands still": (scene) => standStill(scene, scene.follower),
  "the controller stands still": (scene) => standStill(scene, scene.controller),
  "restart in turn": async ({ cluster, progress, inSync }) => {
    for (const id of cluster.ids) {
      await inSync();
      await cluster.stop(id);
      await progress();
      await cluster.start(id);
    }
  },
  "wipe a follower": async ({ cluster, follower, progress, inSync }) => {
    await inSync(); // Else the copy that is lost may be needed.
    await cluster.kill(follower);
    await Deno.remove(cluster.folderOf(follower), { recursive: true });
    await progress();
    await cluster.start(follower);
  },
} as const satisfies Record<string, Hurt>;
