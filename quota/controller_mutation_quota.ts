/**
 * Charges one request's topic and partition mutations to its client's token bucket (KIP-599). A
 * strict quota rejects mutations while the bucket is overdrawn. A permissive quota, for clients
 * that do not support THROTTLING_QUOTA_EXCEEDED, accepts them and throttles the client.
 */
import type { TokenBucket } from "./token_bucket.ts";

export interface ControllerMutationQuota {
  /** Charges a mutation of this many partitions. Returns false if it must be rejected. */
  accepts(partitions: number, nowMs: number): boolean;
  /** Returns the remaining throttle time, in milliseconds. */
  throttleMs(nowMs: number): number;
}

/** Used if no quota applies. */
export const UNBOUNDED_MUTATIONS: ControllerMutationQuota = {
  accepts: () => true,
  throttleMs: () => 0,
};

abstract class BucketQuota implements ControllerMutationQuota {
  private waitMs = 0;
  private sinceMs = 0;

  constructor(protected readonly bucket: TokenBucket) {}

  abstract accepts(partitions: number, nowMs: number): boolean;

  /**
   * Subtracts the time since the violation was detected, because the mutation itself takes time.
   */
  throttleMs(nowMs: number): number {
    return this.waitMs === 0 ? 0 : Math.max(0, this.waitMs - (nowMs - this.sinceMs));
  }

  /** Returns whether the bucket is overdrawn, and if so records the throttle time. */
  protected checkOverdrawn(nowMs: number): boolean {
    if (!this.bucket.isOverdrawn(nowMs)) return false;
    this.waitMs = this.bucket.overdrawnMs(nowMs);
    this.sinceMs = nowMs;
    return true;
  }
}

export class StrictMutationQuota extends BucketQuota {
  accepts(partitions: number, nowMs: number): boolean {
    if (this.checkOverdrawn(nowMs)) return false;
    this.bucket.take(partitions, nowMs);
    return true;
  }
}

export class PermissiveMutationQuota extends BucketQuota {
  accepts(partitions: number, nowMs: number): boolean {
    this.bucket.take(partitions, nowMs);
    this.checkOverdrawn(nowMs);
    return true;
  }
}
