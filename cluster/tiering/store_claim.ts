/** Checks before any write that this cluster owns the store, and writes the cluster's heartbeat there. */
import { sleep } from "../../lib/async/clock.ts";
import { isStoreError, listPages, StoreError } from "../../lib/object_store/object_store.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { HeartbeatWriter, isOwnerRunning, withHeartbeat } from "../../storage/remote/heartbeats.ts";
import { STORE_KEY } from "../../storage/remote/layout.ts";
import {
  type Heartbeat,
  heartbeatTimeoutMs,
  readOwner,
  type StoredOwner,
  type StoreOwner,
  writeOwner,
} from "../../storage/remote/store_owner.ts";
import { heartbeatIntervalMs, storeUrlIdOf } from "../controller/topic_tiering.ts";
import {
  type Incarnation,
  incarnationOf,
  successionOf,
  TAKEOVER_KEY,
} from "../image/incarnation.ts";
import { continues, currentTimeline, historyOf, timelinesOf } from "../image/timelines.ts";
import {
  checkpointKey,
  listCheckpoints,
  readLatestCheckpoint,
} from "../remote_restore/checkpoint.ts";
import { ClaimFiles } from "./claim_files.ts";
import type { TieringOptions } from "./context.ts";
import {
  type Claimant,
  ownershipError,
  type Standing,
  standingOf,
  StoreDivergedError,
} from "./ownership.ts";
import { TwinNotice } from "./twin_notice.ts";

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

async function hasDirectories(io: TieringOptions["io"]): Promise<boolean> {
  for await (const { prefixes } of listPages(io, "", true)) {
    if (prefixes.length > 0) return true;
  }
  return false;
}

export class StoreClaim {
  /** Set while the store has another history. The broker then rejects records that it would upload. */
  divergence: StoreDivergedError | null = null;
  /** Set while the broker waits for the heartbeat of another cluster. */
  isWaiting = false;
  private readonly files: ClaimFiles;
  private readonly heartbeats: HeartbeatWriter;
  private readonly twin: TwinNotice;
  private readonly comparison = Promise.withResolvers<void>();
  private checking: Promise<Incarnation> | null = null;
  /** The latest check, and until when its outcome is reused, on the monotonic clock. */
  private latest: { readonly outcome: Promise<Incarnation>; readonly untilMs: number } | null =
    null;
  private claimed: Incarnation | null = null;
  /** The position at the latest check, if it is later than the one in `store.json`. */
  private advanced: StoreOwner | null = null;
  private isProbed = false;

  constructor(private readonly options: TieringOptions) {
    this.twin = new TwinNotice(options);
    this.heartbeats = new HeartbeatWriter(options.io);
    this.files = new ClaimFiles(options);
    if (!this.files.isDiverged) return;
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
    return this.checking ?? this.start();
  }

  /** Like `renew`, and writes a heartbeat unless another broker has done so since the previous call. */
  async beat(): Promise<void> {
    while (this.checking !== null) await this.checking;
    await this.start();
    if (this.advanced !== null) await this.heartbeats.write(this.advanced);
  }

  private start(): Promise<Incarnation> {
    const { clock, config } = this.options;
    const outcome = this.checking = this.check();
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

  private async check(): Promise<Incarnation> {
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      const own = await this.tryClaim();
      if (own === null) continue;
      this.divergence = null;
      this.files.setDiverged(false);
      this.files.recordClaim(own);
      return this.claimed = { lineage: own.lineage, generation: own.generation };
    }
    throw new StoreError("unavailable", `${STORE_KEY} keeps changing`);
  }

  /** Returns null if `store.json` has changed meanwhile. */
  private async tryClaim(): Promise<Incarnation | null> {
    const { io } = this.options;
    this.requireIncarnation();
    const [stored] = await Promise.all([readOwner(io).catch(withRemedy), this.twin.read()]);
    const latest = stored === null ? undefined : await this.latestOf(stored.owner);
    const owner = await this.isOutdated(latest) ? await this.inferOwner(latest) : latest;
    const own = this.claimant(owner);
    const standing = owner === undefined ? "ahead" : standingOf(own, owner);
    if (["diverged", "replaced", "foreign"].includes(standing)) {
      await this.concede(standing, own, owner!);
    }
    if (owner === undefined) await this.requireIntendedStore(own);
    else if (standing !== "current") this.requireOriginal(own, owner);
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
    this.advanced = !isNew && standing === "ahead" ? this.asOwner(own) : null;
    return !isNew || await this.write(own, stored) ? own : null;
  }

  /** Within its own timeline, a broker needs no heartbeat to recognize its cluster. */
  private async latestOf(stored: StoreOwner): Promise<StoreOwner> {
    const isOwn = this.claimed !== null && this.sharesTimeline(stored);
    return isOwn ? stored : await withHeartbeat(this.options.io, stored);
  }

  private sharesTimeline({ history }: StoreOwner): boolean {
    return history !== undefined &&
      currentTimeline(history) === currentTimeline(historyOf(this.options.image()));
  }

  /** A broker on a copied disk may join a timeline that another broker has stored, but not store one. */
  private requireOriginal(own: Claimant, owner: StoreOwner): void {
    const claims = this.files.earlierClaims(own);
    const urlId = storeUrlIdOf(this.options.config);
    if (claims.length === 0 || this.sharesTimeline(owner)) return;
    if (!claims.every((claim) => claim.isClone && claim.urlId === urlId)) return;
    this.divergence = new StoreDivergedError(
      `this node seems to be a copy of the one that used ${claims[0].path} at ${
        claims[0].addresses
      }; ` +
        "if you have moved it, a takeover discards nothing",
      own.generation,
    );
    this.files.setDiverged(true);
    throw this.divergence;
  }

  /** Claiming a second store would split partitions between the two. */
  private async requireIntendedStore(own: Claimant): Promise<void> {
    if (this.claimed !== null) return;
    const { config, image, io } = this.options;
    const urlId = storeUrlIdOf(config);
    if ((timelinesOf(image()).at(-1)?.urlId ?? urlId) !== urlId) {
      throw new StoreError(
        "misconfigured",
        "the active controller has another object store; set the same takhin.remote.url on every " +
          "node, and on Azure the same storage account",
      );
    }
    const claims = this.files.earlierClaims(own);
    const isRestored = own.generation > 0 && own.succession === null;
    if (claims.length === 0 && !isRestored) return;
    // The right store may have lost only `store.json` and its checkpoints.
    const hasSameUrl = claims.some((claim) => claim.urlId === urlId);
    if (hasSameUrl && await hasDirectories(io)) return;
    throw new StoreError(
      "misconfigured",
      "the object store is empty, but this cluster has already used one; check takhin.remote.url, " +
        "or copy the old store's objects to it. To continue without them, restart the " +
        `controllers with ${TAKEOVER_KEY}=${own.generation + 1}`,
    );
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
    this.files.setDiverged(this.divergence !== null);
    if (standing === "diverged") {
      await this.twin.write(owner.generation, own.history, this.heartbeat).catch(({ message }) => {
        error.message += ` (failed to notify the other cluster: ${message})`;
      });
    }
    throw error;
  }

  private asOwner(own: Claimant): StoreOwner {
    const { clusterId, lineage, generation, history: { timelines, offset } } = own;
    const history = { timelines: timelines.slice(-STORED_TIMELINES_MAX), offset };
    return { clusterId, lineage, generation, history, heartbeat: this.heartbeat };
  }

  /** Returns false if another writer was faster. */
  private async write(own: Claimant, stored: StoredOwner | null): Promise<boolean> {
    const owner = { ...this.asOwner(own), original: stored?.owner.original };
    try {
      await writeOwner(this.options.io, owner, stored?.tag ?? null);
      return true;
    } catch (error) {
      if (!isStoreError(error, "conflict")) throw error;
      return false;
    }
  }
}
