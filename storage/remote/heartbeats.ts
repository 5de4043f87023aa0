/** The owner's heartbeats. Their keys rotate, because a bucket may limit the versions of a key (ADR 41). */
import { type Clock, sleepKeepingAlive } from "../../lib/async/clock.ts";
import { isStoreError, listPages } from "../../lib/object_store/object_store.ts";
import { decodeDocument, encodeDocument } from "./document.ts";
import { HEARTBEATS_PREFIX } from "./layout.ts";
import type { MetadataStore } from "./remote_io.ts";
import { heartbeatTimeoutMs, isExpired, readOwner, type StoreOwner } from "./store_owner.ts";

/** Each write has a higher metadata offset, so this also limits the versions of a key. */
const OFFSETS_PER_KEY = 16;
const DELETIONS_MAX = 1000;
const POLLS_PER_TIMEOUT = 10;
const KEY = /^heartbeats\/(\d{10})-\d{20}-([\w-]*)\.json$/;

const timelineOf = ({ history }: StoreOwner) => history?.timelines.at(-1)?.id;
const offsetOf = (owner: StoreOwner | null) => owner?.history?.offset ?? -1;

function keyOf(owner: StoreOwner): string {
  const generation = String(owner.generation).padStart(10, "0");
  const slot = String(Math.floor(offsetOf(owner) / OFFSETS_PER_KEY)).padStart(20, "0");
  return `${HEARTBEATS_PREFIX}${generation}-${slot}-${timelineOf(owner)}.json`;
}

async function listKeys(store: MetadataStore): Promise<string[]> {
  const keys: string[] = [];
  for await (const { objects } of listPages(store, HEARTBEATS_PREFIX)) {
    keys.push(...objects.map(({ key }) => key).filter((key) => KEY.test(key)));
  }
  return keys.sort();
}

/** A corrupt heartbeat counts as a missed one, so that it cannot prevent a restore. */
async function read(store: MetadataStore, key: string) {
  const stored = await store.get(key);
  const tag = stored?.version ?? null;
  try {
    return { tag, owner: stored && decodeDocument<StoreOwner>(key, stored.bytes) };
  } catch (error) {
    if (!isStoreError(error, "corrupt")) throw error;
    return { tag, owner: null };
  }
}

/** Returns the newest heartbeat of a generation, or of one of its timelines. Throws `StoreError`. */
export async function readHeartbeat(
  store: MetadataStore,
  generation: number,
  timeline?: string,
): Promise<StoreOwner | null> {
  for (const key of (await listKeys(store)).reverse()) {
    const [, number, id] = KEY.exec(key)!;
    if (Number(number) !== generation || id !== (timeline ?? id)) continue;
    const { owner } = await read(store, key);
    if (owner !== null) return owner;
  }
  return null;
}

/** Advances the content of `store.json` to its latest heartbeat. Earlier versions write theirs there. */
export async function withHeartbeat(store: MetadataStore, owner: StoreOwner): Promise<StoreOwner> {
  if (owner.history === undefined) return owner;
  const latest = await readHeartbeat(store, owner.generation, timelineOf(owner));
  return offsetOf(latest) > offsetOf(owner) ? { ...owner, ...latest } : owner;
}

/**
 * Waits for the owner's next heartbeat, for at most 25 seconds. Returns false immediately if there is no
 * recent one. Throws `StoreError`.
 */
export async function isOwnerRunning(
  store: MetadataStore,
  clock: Clock,
  wait = sleepKeepingAlive,
): Promise<boolean> {
  const stored = await readOwner(store);
  const first = stored && await withHeartbeat(store, stored.owner);
  const heartbeat = first?.heartbeat;
  if (heartbeat === undefined || isExpired(heartbeat, clock.now())) return false;
  for (let polls = 0; polls < POLLS_PER_TIMEOUT; polls++) {
    await wait(clock, heartbeatTimeoutMs(heartbeat) / POLLS_PER_TIMEOUT);
    if ((await readOwner(store))?.tag !== stored!.tag) return true;
    if (await withHeartbeat(store, first!) !== first) return true;
  }
  return false;
}

export class HeartbeatWriter {
  private tag: string | null = null;
  private offset = -1;

  constructor(private readonly store: MetadataStore) {}

  /** Writes only if the metadata has advanced, and no other broker has written since the previous call. */
  async write(own: StoreOwner): Promise<void> {
    if (offsetOf(own) === this.offset) return;
    const { store, tag: previousTag } = this;
    const key = keyOf(own);
    const { tag, owner } = await read(store, key);
    this.tag = tag;
    if (tag !== null && (tag !== previousTag || offsetOf(owner) >= offsetOf(own))) return;
    try {
      this.tag = await store.put(key, encodeDocument(own), { condition: { version: tag } });
    } catch (error) {
      if (isStoreError(error, "conflict")) return; // Another broker was faster.
      throw error;
    }
    this.offset = offsetOf(own);
    if (tag !== null) return;
    // The previous key stays for a reader that has just listed it.
    const older = (await listKeys(store)).filter((each) => each < key).slice(0, -1);
    if (older.length > 0) await store.delete(older.slice(0, DELETIONS_MAX));
  }
}
