/**
 * Keeps a restored metadata log apart from the logs that preceded it (ADR 89). They have the same cluster
 * ID and reuse offsets, so Raft alone could truncate one and continue it with the records of another.
 *
 * Each Raft request carries the time of its log's restore in a tagged field, which Kafka and older versions
 * skip. A member rejects a request with another time before the core sees it, and reveals no epoch.
 */
import { ConfigError } from "../../config/parse.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { TaggedFields } from "../../protocol/data/offset_origin.ts";
import type { PeerRequest } from "../consensus/messages.ts";

/** Kafka assigns its tags from 0. */
export const RESTORE_TIME_TAG = 15_910;
const TIME_BYTES = 8;

/** The restore time of a log that no restore has written. */
export const NEVER_RESTORED = 0;

/** Elections are rarer than this on average, so no earlier log has reached the epoch of a restore. */
const MS_PER_EPOCH = 10_000;

/** Epochs are 32-bit integers. A clock that is far ahead must leave enough of them for recoveries. */
const FIRST_EPOCH_MAX = 2 ** 29;

/**
 * Returns the epoch after which a restored log starts. It is above the source's, which a backup does not
 * know, so a node with an empty disk prefers the restored leader to one that an old node reports.
 */
export function epochOfRestore(restoreTimeMs: number): number {
  return Math.min(Math.floor(restoreTimeMs / MS_PER_EPOCH), FIRST_EPOCH_MAX);
}

function readTime(fields: TaggedFields | undefined): number | null {
  const data = fields?.find(({ tag }) => tag === RESTORE_TIME_TAG)?.data;
  if (data?.length !== TIME_BYTES) return null;
  return Number(new DataView(data.buffer, data.byteOffset).getBigInt64(0));
}

function senderOf(request: PeerRequest): { nodeId: number; logEpoch: number } {
  switch (request.kind) {
    case "vote":
      return { nodeId: request.candidate.id, logEpoch: request.lastEpoch };
    case "fetch":
      return { nodeId: request.replica.id, logEpoch: request.lastEpoch };
    case "beginEpoch":
    case "endEpoch":
      return { nodeId: request.leaderId, logEpoch: request.epoch };
  }
}

function outdatedLogError(peerId: number, restoreTimeMs: number): ConfigError {
  // A bootstrap server has a negative placeholder ID.
  const peer = peerId < 0 ? "a bootstrap controller" : `node ${peerId}`;
  return new ConfigError(
    "metadata.log.dir",
    "metadata.log.dir: this node's data is from before the restore of " +
      `${new Date(restoreTimeMs).toISOString()}, from which ${peer} has its data. To join the ` +
      "restored cluster, empty this node's data directories. If the restore was a mistake, stop the " +
      "restored nodes and empty theirs instead (see docs/operate/backup-and-restore.md)",
  );
}

export interface RestoreCheckOptions {
  /** Whether this process has been the leader or has fetched from one. */
  readonly hasHadLeader: () => boolean;
  /** Called if this node must exit, because its log is from before a peer's restore. */
  readonly onOutdated: (error: Error) => void;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class RestoreCheck {
  /** Null while the log has no metadata, so that this node can join any quorum. */
  private restoreTimeMs: number | null = null;
  /** The tagged fields of this node's requests and rejections. */
  fields: TaggedFields | undefined;
  private readonly outdatedPeer: RateLimitedWarning;
  private readonly outdatedSelf: RateLimitedWarning;

  constructor(private readonly options: RestoreCheckOptions) {
    const { logger, clock } = options;
    const warning = (message: string) => new RateLimitedWarning(message, logger, clock);
    this.outdatedPeer = warning("rejected a node whose data is from before the restore");
    this.outdatedSelf = warning("ignoring a node of a restored cluster");
  }

  /** Sets the Unix time in milliseconds at which this node's log was restored, or `NEVER_RESTORED`. */
  setRestoreTime(restoreTimeMs: number): void {
    this.restoreTimeMs = restoreTimeMs;
    const data = new Uint8Array(TIME_BYTES);
    new DataView(data.buffer).setBigInt64(0, BigInt(restoreTimeMs));
    this.fields = [{ tag: RESTORE_TIME_TAG, data }];
  }

  /** Whether the sender of a request may have the same log as this node. */
  admits(request: PeerRequest, fields: TaggedFields | undefined): boolean {
    const { restoreTimeMs } = this;
    const peerTimeMs = readTime(fields);
    if (restoreTimeMs === null || peerTimeMs === restoreTimeMs) return true;
    const { nodeId, logEpoch } = senderOf(request);
    // Kafka and older versions send no time, but their epoch can show that they precede the restore.
    const isOutdated = peerTimeMs === null
      ? logEpoch > 0 && logEpoch <= epochOfRestore(restoreTimeMs)
      : peerTimeMs < restoreTimeMs;
    if (isOutdated) {
      this.outdatedPeer.log({ node: nodeId, remedy: "stop it, and empty its data directories" });
    }
    return peerTimeMs === null && !isOutdated;
  }

  /**
   * Handles the tagged fields of a response. A node that has had a leader stays up, or a restore on
   * one node of a running cluster would stop all other nodes.
   */
  onResponse(peerId: number, fields: TaggedFields | undefined): void {
    const peerTimeMs = readTime(fields);
    if (peerTimeMs === null || peerTimeMs <= (this.restoreTimeMs ?? Infinity)) return;
    const error = outdatedLogError(peerId, peerTimeMs);
    if (this.options.hasHadLeader()) this.outdatedSelf.log({ error: error.message });
    else this.options.onOutdated(error);
  }
}
