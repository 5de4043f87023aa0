/**
 * Keeps a stopped connector unchanged while its offsets are modified, so that no task can start from the
 * old ones. The lock is part of the connector's record, because any node may receive the resume.
 */
import type { StoredConnector } from "../../../connect/store/connector.ts";
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import type { ServiceHost } from "../../host.ts";
import type { ConnectState } from "./connect_state.ts";
import { conflict } from "./errors.ts";

/** The lock of a node that has crashed expires after this long. */
const LOCK_MS = 60_000;
const WAIT_MS_MAX = 15_000;
const POLL_MS = 50;

interface Parts {
  readonly host: ServiceHost;
  readonly state: ConnectState;
}

class LockedError extends Error {}

/** When this node first waited for each lock, which bounds the wait if the clock is set back. */
const firstSeenMs = new WeakMap<object, number>();

function isHeld(lock: StoredConnector["offsetLock"], clock: Clock): boolean {
  if (lock === undefined || lock.expiresMs <= clock.now()) return false;
  if (!firstSeenMs.has(lock)) firstSeenMs.set(lock, clock.monotonic());
  return clock.monotonic() - firstSeenMs.get(lock)! < LOCK_MS;
}

/** Like `ConfigStore.change`, but waits while the connector is locked. */
export async function changeUnlocked<T extends StoredConnector | null>(
  { host: { clock }, state }: Parts,
  name: string,
  compute: (all: ReadonlyMap<string, StoredConnector>) => T,
  holdOffset = 0,
): Promise<T> {
  const deadlineMs = clock.monotonic() + WAIT_MS_MAX;
  while (clock.monotonic() < deadlineMs) {
    try {
      return await state.configs.change(name, (all) => {
        if (isHeld(all.get(name)?.offsetLock, clock)) throw new LockedError();
        return compute(all);
      }, holdOffset);
    } catch (error) {
      if (!(error instanceof LockedError)) throw error;
    }
    await sleep(clock, POLL_MS);
  }
  throw conflict(`The offsets of connector ${name} are being modified. Retry.`);
}

function changedDuringRequest(name: string, consequence: string): Error {
  return conflict(
    `Connector ${name} was resumed or changed during the request, so ${consequence}. Stop it and retry.`,
  );
}

/** Runs `modify` if the connector has not been resumed, reconfigured or recreated since it was read. */
export async function withOffsetLock(
  parts: Parts,
  { name, id, generation }: StoredConnector,
  modify: () => Promise<void>,
): Promise<void> {
  const { host: { clock, logger }, state: { configs } } = parts;
  const isUnchanged = (current?: StoredConnector): current is StoredConnector =>
    current?.id === id && current.generation === generation;
  const holder = crypto.randomUUID();
  await changeUnlocked(parts, name, (all) => {
    const current = all.get(name);
    if (!isUnchanged(current)) throw changedDuringRequest(name, "its offsets were not modified");
    return { ...current, offsetLock: { holder, expiresMs: clock.now() + LOCK_MS } };
  });
  try {
    await modify();
    // The lock may have expired.
    if (!isUnchanged((await parts.state.connectors()).get(name))) {
      throw changedDuringRequest(name, "its tasks may not have used the new offsets");
    }
  } finally {
    await configs.change(name, (all) => {
      const current = all.get(name);
      if (current?.offsetLock?.holder !== holder) return undefined;
      return { ...current, offsetLock: undefined };
    }).catch((error) => {
      logger.warn("failed to unlock a connector", { connector: name, error: String(error) });
    });
  }
}
