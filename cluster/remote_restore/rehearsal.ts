/** Detects a copy of a store that has received its original's objects again after a restore from it. */
import { readHeartbeat } from "../../storage/remote/heartbeats.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import type { StoreOwner } from "../../storage/remote/store_owner.ts";
import { continues, historyOf } from "../image/timelines.ts";
import { type Checkpoint, generationOfCheckpoint, listCheckpoints } from "./checkpoint.ts";

/** Returns the highest metadata offset that the store has of a generation. */
export async function lastOffsetIn(io: MetadataStore, generation: number): Promise<number> {
  const keys = await listCheckpoints(io);
  const key = keys.findLast((each) => generationOfCheckpoint(each) === generation);
  const heartbeat = await readHeartbeat(io, generation);
  return Math.max(key ? parseInt(key.split("-")[1], 10) : -1, heartbeat?.history?.offset ?? -1);
}

/** Whether a checkpoint is outside of the original's history. Read `owner` after listing it. */
export async function isOfRehearsal(
  io: MetadataStore,
  { generation, history, original }: StoreOwner,
  { key, image }: Checkpoint,
): Promise<boolean> {
  const written = generationOfCheckpoint(key);
  if (original !== undefined && written > original.generation) {
    if (written <= original.rehearsedGeneration) return true;
    if (await lastOffsetIn(io, original.generation) > original.offset) return true;
  }
  if (written !== generation) return written > generation;
  if (history === undefined || image.offset < history.timelines[0].startOffset) return false;
  return !continues(history, historyOf(image)) && !continues(historyOf(image), history);
}

export function rehearsalProblem(rehearsalKey: string, originalKey: string): string {
  return `${rehearsalKey} is from a rehearsal on this copy of the store, which may have changed ` +
    "its records; copy the original store to an empty prefix, or if that store is lost, restore " +
    `with --checkpoint ${originalKey}`;
}
