/** Checks that this cluster owns the store, and that the store can fence writers, before any write. */
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { readOwner, type StoreOwner, writeOwner } from "../../storage/remote/store_owner.ts";
import { type Incarnation, incarnationOf } from "../image/incarnation.ts";
import type { TieringOptions } from "./context.ts";

/** A failed check is reported for this long, so that thousands of partitions do not each repeat it. */
const FAILURE_MS_MAX = 1000;

export class StoreClaim {
  private claiming: Promise<Incarnation> | null = null;
  private claimed: Incarnation | null = null;
  private failedMs: number | null = null;
  private isProbed = false;

  constructor(private readonly options: TieringOptions) {}

  /** Resolves to the cluster's incarnation, without a request once that is known. Throws `StoreError`. */
  require(): Promise<Incarnation> {
    const { clock, config, image } = this.options;
    const failureMs = Math.min(
      FAILURE_MS_MAX,
      config.number("remote.log.manager.task.retry.backoff.max.ms") / 2,
    );
    const isStale = this.claimed === null
      ? this.failedMs !== null && clock.monotonic() - this.failedMs >= failureMs
      : this.claimed.generation !== incarnationOf(image())?.generation;
    return this.claiming === null || isStale ? this.renew() : this.claiming;
  }

  /** Like `require`, but reads `store.json` again, because a restore may have taken the store over. */
  renew(): Promise<Incarnation> {
    this.claimed = this.failedMs = null;
    const claiming = this.claiming = this.claim();
    claiming.then(
      (incarnation) => this.claiming === claiming && (this.claimed = incarnation),
      () => this.claiming === claiming && (this.failedMs = this.options.clock.monotonic()),
    );
    return claiming;
  }

  private async claim(): Promise<Incarnation> {
    const { io, image, clusterId } = this.options;
    const incarnation = incarnationOf(image());
    if (incarnation === null) {
      throw new StoreError(
        "misconfigured",
        "the active controller has not enabled tiered storage; give it the brokers' " +
          "remote.log.storage.system.enable and takhin.remote.url",
      );
    }
    const owner = { clusterId, ...incarnation };
    const stored = await readOwner(io);
    if (stored !== null) requireOwner(stored.owner, owner);
    if (!this.isProbed) await io.probe();
    this.isProbed = true;
    if (stored?.owner.generation === owner.generation) return incarnation;
    try {
      await writeOwner(io, owner, stored?.tag ?? null);
    } catch (error) {
      // Another broker of this cluster may have been faster.
      const current = isStoreError(error, "conflict") ? await readOwner(io) : null;
      if (current?.owner.generation !== owner.generation) throw error;
      requireOwner(current.owner, owner);
    }
    return incarnation;
  }
}

function requireOwner(stored: StoreOwner, own: StoreOwner): void {
  if (stored.lineage !== own.lineage) {
    const owner = stored.clusterId === own.clusterId
      ? "an earlier cluster with the same cluster ID"
      : `cluster ${stored.clusterId}`;
    throw new StoreError(
      "misconfigured",
      `the object store belongs to ${owner}; set takhin.remote.url to an unused prefix, or ` +
        "recover that cluster with `takhin remote restore`",
    );
  }
  if (stored.generation > own.generation) {
    throw new StoreError(
      "misconfigured",
      "a cluster that was restored from the object store has taken it over; stop this cluster",
    );
  }
}
