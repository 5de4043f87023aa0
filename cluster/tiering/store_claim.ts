/** Checks before any write that this cluster owns the store, and writes the cluster's heartbeat there. */
import { sleep } from "../../lib/async/clock.ts";
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { STORE_KEY } from "../../storage/remote/layout.ts";
import {
  type Heartbeat,
  heartbeatTimeoutMs,
  isOwnerRunning,
  readOwner,
  type StoreOwner,
  writeOwner,
} from "../../storage/remote/store_owner.ts";
import { heartbeatIntervalMs } from "../controller/topic_tiering.ts";
import { type Incarnation, incarnationOf, successionOf } from "../image/incarnation.ts";
import { continues, currentTimeline, historyOf, timelinesOf } from "../image/timelines.ts";
import {
  checkpointKey,
  listCheckpoints,
  readLatestCheckpoint,
} from "../remote_restore/checkpoint.ts";
import { joinPath } from "../../lib/fs/files.ts";
import type { TieringOptions } from "./context.ts";
import {
  type Claimant,
  ownershipError,
  type Standing,
  standingOf,
  StoreDivergedError,
} from "./ownership.ts";
import { TwinNotice } from "./twin_notice.ts";

const FILE_NAME = "remote.diverged";

/** A failed check is reported for this long, so that thousands of partitions do not each repeat it. */
const FAILURE_MS_MAX = 1000;

/** A check starts over at most this often because `store.json` has changed meanwhile. */
const ATTEMPTS_MAX = 5;

/** A broker whose metadata lags by fewer controller elections than this still recognizes its cluster. */
const STORED_TIMELINES_MAX = 16;

const DIVERGED_EARLIER = "the object store had another owner when this node last reached it";

function withRemedy(error: unknown): never {
  if (!isStoreError(error, "corrupt")) throw error;
  throw new StoreError(
    "corrupt",
    `${error.message}; if Takhin wrote it, delete it to have it rebuilt`,
  );
}

export class StoreClaim {
  /** Set while the store has another history. The broker then rejects records that it would upload. */
  divergence: StoreDivergedError | null = null;
  /** Set while the broker waits for the heartbeat of another cluster. */
  isWaiting = false;
  private readonly marker: DivergenceMarker;
  private readonly twin: TwinNotice;
  private readonly comparison = Promise.withResolvers<void>();
  private checking: Promise<Incarnation> | null = null;
  /** The latest check, and until when its outcome is reused, on the monotonic clock. */
  private latest: { readonly outcome: Promise<Incarnation>; readonly untilMs: number } | null =
    null;
  private claimed: Incarnation | null = null;
  /** The tag of `store.json` after the previous heartbeat. */
  private tag: string | null = null;
  private isProbed = false;

  constructor(private readonly options: TieringOptions) {
    this.twin = new TwinNotice(options);
    this.marker = new DivergenceMarker(options);
    if (!this.marker.isSet) return;
    const generation = incarnationOf(options.image())?.generation ?? 0;
    this.divergence = new StoreDivergedError(DIVERGED_EARLIER, generation);
  }

  /** Resolves once the first check has ended, or only waits for another owner's heartbeat. */
  get compared(): Promise<void> {
    return this.comparison.promise;
  }

  /** Whether a copy of this cluster is running with the same store. Nothing may then be deleted. */
  get hasTwin(): boolean {
    return this.claimed !== null && this.twin.isRunningIn(this.claimed.generation);
  }

  get heartbeat(): Heartbeat {
    const { clock, config, image } = this.options;
    const intervalMs = timelinesOf(image()).at(-1)?.heartbeatMs ?? heartbeatIntervalMs(config);
    return { timeMs: clock.now(), intervalMs };
  }

  /** Resolves to the cluster's incarnation, without a request if a check is recent. Throws `StoreError`. */
  require(): Promise<Incarnation> {
    const { latest, claimed, options: { clock, image } } = this;
    const isOutdated = latest === null || clock.monotonic() >= latest.untilMs ||
      (claimed !== null && claimed.generation !== incarnationOf(image())?.generation);
    return isOutdated ? this.renew() : latest.outcome;
  }

  /** Like `require`, but reads `store.json` again, because another cluster may have taken the store over. */
  renew(): Promise<Incarnation> {
    return this.checking ?? this.start(false);
  }

  /** Like `renew`, and writes a heartbeat unless another broker has done so since the previous call. */
  async beat(): Promise<void> {
    while (this.checking !== null) await this.checking;
    await this.start(true);
  }

  private start(isBeat: boolean): Promise<Incarnation> {
    const { clock, config } = this.options;
    const outcome = this.checking = this.check(isBeat);
    const finish = (validMs: number) => {
      this.checking = null;
      this.latest = { outcome, untilMs: clock.monotonic() + validMs };
      this.comparison.resolve();
    };
    const backoffMs = config.number("remote.log.manager.task.retry.backoff.max.ms");
    outcome.then(
      () => finish(heartbeatTimeoutMs(this.heartbeat)),
      () => finish(Math.min(FAILURE_MS_MAX, backoffMs / 2)),
    );
    return outcome;
  }

  private async check(isBeat: boolean): Promise<Incarnation> {
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      const own = await this.tryClaim(isBeat);
      if (own === null) continue;
      this.divergence = null;
      this.marker.update(false);
      return this.claimed = { lineage: own.lineage, generation: own.generation };
    }
    throw new StoreError("unavailable", `${STORE_KEY} keeps changing`);
  }

  /** Returns null if `store.json` has changed meanwhile. */
  private async tryClaim(isBeat: boolean): Promise<Incarnation | null> {
    const { io } = this.options;
    this.requireIncarnation();
    const [stored] = await Promise.all([readOwner(io).catch(withRemedy), this.twin.read()]);
    const owner = await this.isOutdated(stored?.owner)
      ? await this.inferOwner(stored?.owner)
      : stored?.owner;
    const own = this.claimant(owner);
    const standing = owner === undefined ? "ahead" : standingOf(own, owner);
    if (["diverged", "replaced", "foreign"].includes(standing)) {
      await this.concede(standing, own, owner!);
    }
    if (!this.isProbed) await io.probe();
    this.isProbed = true;
    const history = stored?.owner.history;
    const isNew = history === undefined || standing === "successor" ||
      (standing === "ahead" && currentTimeline(history) !== currentTimeline(own.history));
    if (isNew && this.mayBeCopy(standing) && await this.awaitHeartbeat()) {
      const running = (await readOwner(io))?.owner;
      const isOther = running && standingOf(this.claimant(running), running) === "successor";
      return isOther ? await this.concede("diverged", own, running) : null;
    }
    if (isNew || (isBeat && standing === "ahead" && stored!.tag === this.tag)) {
      return await this.write(own, stored?.tag ?? null) ? own : null;
    }
    if (isBeat) this.tag = stored!.tag;
    return own;
  }

  /** A copy of a running node looks like a crash, and its original may not have written a heartbeat since. */
  private mayBeCopy(standing: Standing): boolean {
    return standing === "successor" || (this.claimed === null && !this.options.wasCleanShutdown);
  }

  private awaitHeartbeat(): Promise<boolean> {
    this.isWaiting = true;
    this.comparison.resolve();
    return isOwnerRunning(this.options.io, this.options.clock, sleep).finally(() =>
      this.isWaiting = false
    );
  }

  private requireIncarnation(): Incarnation {
    const incarnation = incarnationOf(this.options.image());
    if (incarnation !== null) return incarnation;
    throw new StoreError(
      "misconfigured",
      "the active controller has not enabled tiered storage; give it the brokers' " +
        "remote.log.storage.system.enable and takhin.remote.url",
    );
  }

  private claimant(owner: StoreOwner | undefined): Claimant {
    const { clusterId, image } = this.options;
    const twins = owner && this.twin.timelinesIn(owner.generation);
    return {
      clusterId,
      ...this.requireIncarnation(),
      history: historyOf(image()),
      succession: successionOf(image()),
      wasTwin: timelinesOf(image()).some(({ id }) => twins?.includes(id)),
    };
  }

  /** After a downgrade, the cluster writes checkpoints but no heartbeats. */
  private async isOutdated(stored: StoreOwner | undefined): Promise<boolean> {
    if (stored?.history === undefined) return true;
    if (this.claimed !== null) return false;
    const newest = (await listCheckpoints(this.options.io)).at(-1) ?? "";
    return newest >= checkpointKey(stored.generation, stored.history.offset + 1);
  }

  /** If `store.json` is lost or outdated, the newest checkpoint shows how far the owner has come. */
  private async inferOwner(stored: StoreOwner | undefined): Promise<StoreOwner | undefined> {
    const { io, scheduler, logger } = this.options;
    const checkpoint = await readLatestCheckpoint(io, KEYLESS, scheduler).catch((error) => {
      if (stored === undefined || !isStoreError(error, "corrupt")) throw error;
      logger.warn("failed to compare the metadata with the checkpoint", { error: error.message });
      return null;
    });
    const incarnation = checkpoint && incarnationOf(checkpoint.image);
    if (!incarnation || (stored && stored.generation !== incarnation.generation)) return stored;
    const history = historyOf(checkpoint.image);
    if (stored?.history && !continues(history, stored.history)) return stored;
    return { clusterId: "(unknown ID)", ...incarnation, ...stored, history };
  }

  private async concede(standing: Standing, own: Claimant, owner: StoreOwner): Promise<never> {
    const error = ownershipError(standing, own, owner);
    this.claimed = this.latest = null;
    this.divergence = error instanceof StoreDivergedError ? error : null;
    this.marker.update(this.divergence !== null);
    if (standing === "diverged") {
      await this.twin.write(owner.generation, own.history, this.heartbeat).catch(({ message }) => {
        error.message += ` (failed to notify the other cluster: ${message})`;
      });
    }
    throw error;
  }

  /** Returns false if another writer was faster. */
  private async write(own: Claimant, tag: string | null): Promise<boolean> {
    const { clusterId, lineage, generation, history: { timelines, offset } } = own;
    const history = { timelines: timelines.slice(-STORED_TIMELINES_MAX), offset };
    const owner = { clusterId, lineage, generation, history, heartbeat: this.heartbeat };
    try {
      this.tag = await writeOwner(this.options.io, owner, tag);
      return true;
    } catch (error) {
      if (!isStoreError(error, "conflict")) throw error;
      return false;
    }
  }
}

/** Remembers that the store has another history, in case it is unreachable at the next startup. */
class DivergenceMarker {
  isSet = false;

  constructor(private readonly options: Pick<TieringOptions, "logs" | "logger">) {
    const { files } = options.logs.logEnvironment;
    this.inEachDirectory((path) => this.isSet ||= files.exists(path));
  }

  update(isSet: boolean): void {
    if (isSet === this.isSet) return;
    this.isSet = isSet;
    const { files } = this.options.logs.logEnvironment;
    this.inEachDirectory((path) =>
      isSet ? files.writeFile(path, new Uint8Array(0)) : files.remove(path)
    );
  }

  private inEachDirectory(access: (path: string) => unknown): void {
    const { logs, logger } = this.options;
    for (const directory of logs.directories.filter(({ isOffline }) => !isOffline)) {
      const path = joinPath(directory.path, FILE_NAME);
      try {
        access(path);
      } catch (error) {
        logger.warn("failed to access a marker file", { path, error: String(error) });
      }
    }
  }
}
