/** What happens to the links and disks of a cluster. Each leaves all of them whole. */
import { pause } from "../support/pause.ts";
import { between, type Hurt, type Scene } from "./node_faults.ts";
import { fillDisk, makeRoom } from "./disks.ts";
import { CLIENTS } from "./network.ts";

/** How long a cut takes, in milliseconds: up to the time of a session and beyond. */
const CUT_MS = [1_000, 12_000] as const;

/** A link that flaps is down and up for so long, in milliseconds, and so often. */
const DOWN_MS = [100, 2_000] as const;
const UP_MS = [50, 1_000] as const;
const FLAPS = 8;

type Direction = "to" | "from" | "both";

/** Cuts a node off from others, one way or both. */
async function cut(
  { cluster: { network } }: Scene,
  id: number,
  others: readonly number[],
  direction: Direction,
): Promise<void> {
  for (const other of others) {
    if (direction !== "from") await network.lose(other, id);
    if (direction !== "to") await network.lose(id, other);
  }
}

async function cutForAWhile(
  scene: Scene,
  id: number,
  others: readonly number[],
  direction: Direction = "both",
): Promise<void> {
  await cut(scene, id, others, direction);
  await pause(between(scene.random, ...CUT_MS));
  await scene.cluster.network.mend();
}

async function flap(scene: Scene, id: number, others: readonly number[]): Promise<void> {
  for (let i = 0; i < FLAPS; i++) {
    await cut(scene, id, others, "both");
    await pause(between(scene.random, ...DOWN_MS));
    await scene.cluster.network.mend();
    await pause(between(scene.random, ...UP_MS));
  }
}

/** The node ends, and is started again once there is room. */
async function runOutOfRoom({ cluster, progress }: Scene, id: number): Promise<void> {
  const folder = cluster.folderOf(id);
  await fillDisk(folder);
  await cluster.ended(id);
  await progress();
  await makeRoom(folder);
  await cluster.start(id);
}

const peersOf = ({ cluster }: Scene, id: number) => cluster.ids.filter((each) => each !== id);
const allBut = (scene: Scene, id: number) => [...peersOf(scene, id), CLIENTS];

export const CUTS = {
  "cut off a leader": (scene) => cutForAWhile(scene, scene.leader, allBut(scene, scene.leader)),
  "cut off a follower": (scene) =>
    cutForAWhile(scene, scene.follower, allBut(scene, scene.follower)),
  "cut off the controller": (scene) =>
    cutForAWhile(scene, scene.controller, allBut(scene, scene.controller)),
  "cut off a leader from its peers": (scene) =>
    cutForAWhile(scene, scene.leader, peersOf(scene, scene.leader)),
  "cut the link of leader and follower": (scene) =>
    cutForAWhile(scene, scene.leader, [scene.follower]),
  "a leader hears no peer": (scene) =>
    cutForAWhile(scene, scene.leader, peersOf(scene, scene.leader), "to"),
  "no peer hears a leader": (scene) =>
    cutForAWhile(scene, scene.leader, peersOf(scene, scene.leader), "from"),
  "no peer hears the controller": (scene) =>
    cutForAWhile(scene, scene.controller, peersOf(scene, scene.controller), "from"),
  "a leader's links flap": (scene) => flap(scene, scene.leader, allBut(scene, scene.leader)),
  "the link of leader and follower flaps": (scene) => flap(scene, scene.leader, [scene.follower]),
  "the controller's links flap": (scene) =>
    flap(scene, scene.controller, peersOf(scene, scene.controller)),
  "a leader's disk is full": (scene) => runOutOfRoom(scene, scene.leader),
  "the controller's disk is full": (scene) => runOutOfRoom(scene, scene.controller),
} as const satisfies Record<string, Hurt>;
