/** Notices that the cluster that owns a store is still running, before a restore fences it. */
import { type Clock, sleepKeepingAlive } from "../../lib/async/clock.ts";
import { MANIFEST_NAME } from "../../storage/remote/layout.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import { isOwnerRunning } from "../../storage/remote/store_owner.ts";
import { generationOfCheckpoint, listCheckpoints, storeIdOf } from "./checkpoint.ts";
import { mapConcurrently } from "./concurrently.ts";
import type { RestorePlan } from "./plan.ts";

/** How long a store without a heartbeat is watched for writes. */
const WATCH_MS = 1000;

export interface LivenessOptions {
  readonly io: MetadataStore;
  readonly clock: Clock;
  /** Whether an address accepts connections. Without it, only the store is watched. */
  readonly isListening?: (host: string, port: number) => Promise<boolean>;
}

/** Returns the evidence that the owner is running, or null if there is none. Throws `StoreError`. */
export async function findRunningOwner(
  options: LivenessOptions,
  plan: RestorePlan,
): Promise<string | null> {
  const { io, clock, isListening } = options;
  const { owner, newest, topics, checkpointKeys } = plan;
  if (owner.heartbeat !== undefined && await isOwnerRunning(io, clock)) {
    return "it is writing heartbeats to store.json";
  }
  // The brokers in the checkpoint of a copied store use the original one.
  const storeId = newest.origin?.storeId;
  if (storeId !== undefined && storeId !== storeIdOf(plan.config)) return null;
  // An earlier restore has fenced the checkpoint's cluster, and its node has not been started.
  if (owner.generation > generationOfCheckpoint(checkpointKeys.at(-1)!)) return null;
  // A cluster has no heartbeat just after a crash, without a quorum, or with an earlier version.
  const endpoints = [...newest.image.brokers.values()].flatMap(({ endpoints }) => endpoints);
  const listening = await mapConcurrently(
    endpoints,
    async ({ host, port }) =>
      await isListening?.(host, port)
        ? [`its broker address ${host}:${port} accepts connections`]
        : [],
  );
  const [evidence] = listening.flat();
  if (evidence !== undefined) return evidence;
  await sleepKeepingAlive(clock, WATCH_MS);
  if ((await listCheckpoints(io)).at(-1) !== checkpointKeys.at(-1)) {
    return "it has just written a checkpoint";
  }
  const partitions = topics.flatMap((topic) => topic.partitions);
  const changes = await mapConcurrently(
    partitions,
    async ({ objects, recovery }) =>
      recovery !== null &&
      ((await io.get(objects.prefix + MANIFEST_NAME))?.version ?? null) !== recovery.tag,
  );
  return changes.includes(true) ? "it has just written a manifest" : null;
}
