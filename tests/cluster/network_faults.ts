/** Network and disk faults. Each one restores the cluster before it returns. */
import { sleep } from "../support/sleep.ts";
import { between, type Fault, type FaultContext } from "./node_faults.ts";
import { expandDisk, fillDisk } from "./disks.ts";
import { CLIENTS } from "./network.ts";

/**
 * The range of a network partition's duration, in milliseconds. It can exceed the broker session
 * timeout.
 */
const PARTITION_MS = [1_000, 12_000] as const;

/** The ranges of a flapping link's down and up times in milliseconds, and the number of flaps. */
const DOWN_MS = [100, 2_000] as const;
const UP_MS = [50, 1_000] as const;
const FLAPS = 8;

type Direction = "to" | "from" | "both";

/** Isolates a node from other nodes in one or both directions. */
async function isolate(
  { cluster: { network } }: FaultContext,
  id: number,
  others: readonly number[],
  direction: Direction,
): Promise<void> {
  for (const other of others) {
    if (direction !== "from") await network.drop(other, id);
    if (direction !== "to") await network.drop(id, other);
  }
}

async function isolateTemporarily(
  context: FaultContext,
  id: number,
  others: readonly number[],
  direction: Direction = "both",
): Promise<void> {
  await isolate(context, id, others, direction);
  await sleep(between(context.random, ...PARTITION_MS));
  await context.cluster.network.heal();
}

async function flap(context: FaultContext, id: number, others: readonly number[]): Promise<void> {
  for (let i = 0; i < FLAPS; i++) {
    await isolate(context, id, others, "both");
    await sleep(between(context.random, ...DOWN_MS));
    await context.cluster.network.heal();
    await sleep(between(context.random, ...UP_MS));
  }
}

/** How long a disk stays full at least, so that the node uses up the remaining space. */
const FULL_DISK_MS = 2000;

/** Fills a node's disk and later adds space. Takhin keeps running, but Kafka exits. */
async function runOutOfSpace({ cluster, progress }: FaultContext, id: number): Promise<void> {
  const directory = cluster.directoryOf(id);
  await fillDisk(directory);
  const exits = Deno.env.get("CLUSTER_AGAINST") === "kafka";
  if (exits) await cluster.awaitExit(id);
  else await sleep(FULL_DISK_MS);
  await progress();
  await expandDisk(directory);
  if (exits) await cluster.start(id);
}

const peersOf = ({ cluster }: FaultContext, id: number) =>
  cluster.ids.filter((each) => each !== id);
const allBut = (context: FaultContext, id: number) => [...peersOf(context, id), CLIENTS];

export const NETWORK_FAULTS = {
  "isolate a leader": (context) =>
    isolateTemporarily(context, context.leader, allBut(context, context.leader)),
  "isolate a follower": (context) =>
    isolateTemporarily(context, context.follower, allBut(context, context.follower)),
  "isolate the controller": (context) =>
    isolateTemporarily(context, context.controller, allBut(context, context.controller)),
  "isolate a leader from its peers": (context) =>
    isolateTemporarily(context, context.leader, peersOf(context, context.leader)),
  "partition a leader from a follower": (context) =>
    isolateTemporarily(context, context.leader, [context.follower]),
  "drop packets from peers to a leader": (context) =>
    isolateTemporarily(context, context.leader, peersOf(context, context.leader), "to"),
  "drop packets from a leader to peers": (context) =>
    isolateTemporarily(context, context.leader, peersOf(context, context.leader), "from"),
  "drop packets from the controller to peers": (context) =>
    isolateTemporarily(context, context.controller, peersOf(context, context.controller), "from"),
  "flap a leader's links": (context) =>
    flap(context, context.leader, allBut(context, context.leader)),
  "flap a leader-follower link": (context) => flap(context, context.leader, [context.follower]),
  "flap the controller's links": (context) =>
    flap(context, context.controller, peersOf(context, context.controller)),
  "fill a leader's disk": (context) => runOutOfSpace(context, context.leader),
  "fill the controller's disk": (context) => runOutOfSpace(context, context.controller),
} as const satisfies Record<string, Fault>;
