/** Selects the checkpoint of a restore, and identifies the store's owner even if `store.json` is lost. */
import { runToCompletion } from "../../lib/async/steps.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import { CHECKPOINTS_PREFIX } from "../../storage/remote/layout.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import { readOwner, type StoreOwner } from "../../storage/remote/store_owner.ts";
import { incarnationOf } from "../image/incarnation.ts";
import {
  type Checkpoint,
  decodeCheckpoint,
  generationOfCheckpoint,
  listCheckpoints,
} from "./checkpoint.ts";
import { isOfRehearsal } from "./rehearsal.ts";
import { asLoss, RestoreError } from "./restore_error.ts";
import { requireOwner } from "./store_contents.ts";

export interface SourceOptions {
  readonly io: MetadataStore;
  readonly cipher: BatchCipher;
  /** The key or the name of the checkpoint to restore (default: the newest intact one). */
  readonly checkpointKey?: string;
}

export interface RestoreSource {
  readonly owner: StoreOwner;
  /** Whether `store.json` is missing or corrupt, so that `owner` comes from a checkpoint. */
  readonly isOwnerLost: boolean;
  readonly checkpoint: Checkpoint;
  /** The newest intact checkpoint, which has the highest IDs and epochs. */
  readonly newest: Checkpoint;
  /** Oldest first. */
  readonly checkpointKeys: readonly string[];
  /** The problems of the newer checkpoints that had to be skipped. */
  readonly skippedCheckpoints: readonly string[];
  /** The newest checkpoint that was skipped because a rehearsal wrote it. */
  readonly rehearsalKey?: string;
}

/** Returns the error if the checkpoint is missing or corrupt. */
export async function tryReadCheckpoint(
  { io, cipher }: SourceOptions,
  key: string,
): Promise<Checkpoint | StoreError> {
  const stored = await io.get(key);
  if (stored === null) return new StoreError("missing", `${key} does not exist`);
  return await Promise.try(() => runToCompletion(decodeCheckpoint(key, stored.bytes, cipher)))
    .catch(asLoss);
}

export async function readNewest(
  options: SourceOptions,
  keys: readonly string[],
  owner: StoreOwner | null,
): Promise<{ newest: Checkpoint; skipped: string[]; rehearsalKey?: string }> {
  let rehearsal: Checkpoint | undefined;
  const skipped: string[] = [];
  for (const key of keys.toReversed()) {
    const newest = await tryReadCheckpoint(options, key);
    if (newest instanceof StoreError) skipped.push(newest.message);
    else if (owner !== null && await isOfRehearsal(options.io, owner, newest)) rehearsal ??= newest;
    else return { newest, skipped, rehearsalKey: rehearsal?.key };
  }
  if (rehearsal !== undefined) return { newest: rehearsal, skipped, rehearsalKey: rehearsal.key };
  await requireOwner(options.io);
  const remedy =
    `recover an object in ${CHECKPOINTS_PREFIX} from an earlier version or a copy of the store`;
  throw new RestoreError(
    ["the object store has no cluster checkpoint to restore from", ...skipped, remedy].join("; "),
  );
}

async function readSelected(
  options: SourceOptions,
  keys: readonly string[],
  name: string,
): Promise<Checkpoint> {
  const key = keys.find((each) => each === name || each === CHECKPOINTS_PREFIX + name);
  if (key === undefined) {
    throw new RestoreError(`--checkpoint: ${name} not found; the store has ${keys.join(", ")}`);
  }
  const checkpoint = await tryReadCheckpoint(options, key);
  if (checkpoint instanceof StoreError) throw checkpoint;
  return checkpoint;
}

/** Throws `RestoreError` or `StoreError`. */
export async function readSource(options: SourceOptions): Promise<RestoreSource> {
  const { io, checkpointKey: selected } = options;
  const checkpointKeys = await listCheckpoints(io);
  const stored = await readOwner(io).catch(asLoss);
  const isOwnerLost = stored === null || stored instanceof StoreError;
  const { newest, skipped, rehearsalKey } = await readNewest(
    options,
    checkpointKeys,
    isOwnerLost ? null : stored.owner,
  );
  const checkpoint = selected === undefined
    ? newest
    : await readSelected(options, checkpointKeys, selected);
  const lineage = incarnationOf(checkpoint.image)?.lineage;
  if (lineage === undefined || (!isOwnerLost && lineage !== stored.owner.lineage)) {
    throw new RestoreError(
      `${checkpoint.key} belongs to another cluster than store.json; move it out of the store`,
    );
  }
  // The lineage is a random UUID, so it can replace a cluster ID that was not recorded.
  const clusterId = newest.origin?.clusterId ?? lineage;
  const generation = generationOfCheckpoint(checkpointKeys.at(-1)!);
  const owner = isOwnerLost ? { clusterId, lineage, generation } : stored.owner;
  const skippedCheckpoints = selected === undefined ? skipped : [];
  return {
    owner,
    isOwnerLost,
    checkpoint,
    newest,
    checkpointKeys,
    skippedCheckpoints,
    rehearsalKey,
  };
}
