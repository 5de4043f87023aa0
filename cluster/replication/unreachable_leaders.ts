/**
 * Reports the leaders that this broker cannot reach to the controller (ADR 70). A broker is probed
 * from a failed request until its next response, even if it no longer leads anything.
 */
import { every, type Timer } from "../../lib/async/clock.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { PeerUnreachableError } from "../../peers/peer_unreachable_error.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { LINK_REPORT_TOPIC_ID } from "../broken_links.ts";
import { isActive, type MetadataImage } from "../image/metadata_image.ts";
import type { ReplicaFetchersOptions } from "./replica_fetchers.ts";

const CHECK_MS_MAX = 500;
/** The handover must come before the leader shrinks the ISR, after `replica.lag.time.max.ms`. */
const CHECKS_PER_LAG_MIN = 10;
/** Checks are counted instead of time, so that a local pause does not count against the leader. */
const CHECKS_BEFORE_REPORT = 3;

export class UnreachableLeaders {
  private readonly suspects = new Map<number, { checks: number; isProbing: boolean }>();
  private timer: Timer | null = null;
  private isReporting = false;
  private isStopped = false;

  constructor(
    private readonly options: Omit<ReplicaFetchersOptions, "throttle">,
    private readonly image: () => MetadataImage,
  ) {}

  /** Sends a request to a leader, and records whether it responds. */
  readonly request: PeerConnections["request"] = (id, api, body) => {
    const response = this.options.brokers.request(id, api, body);
    response.then(() => this.suspects.delete(id), (error) => {
      if (error instanceof PeerUnreachableError) this.suspect(id);
    });
    return response;
  };

  private suspect(id: number): void {
    if (this.isStopped || this.suspects.has(id)) return;
    const { clock, config } = this.options;
    const periodMs = config.number("replica.lag.time.max.ms") / CHECKS_PER_LAG_MIN;
    this.suspects.set(id, { checks: 0, isProbing: false });
    this.timer ??= every(clock, Math.min(periodMs, CHECK_MS_MAX), () => this.check());
  }

  private check(): void {
    const unreachable: number[] = [];
    for (const [id, suspect] of this.suspects) {
      if (!this.image().brokers.has(id)) this.suspects.delete(id);
      // A fenced broker stays a suspect, because a restart does not repair a firewall.
      suspect.checks = isActive(this.image(), id) ? suspect.checks + 1 : 0;
      if (suspect.checks >= CHECKS_BEFORE_REPORT) unreachable.push(id);
      if (suspect.checks === 0 || suspect.isProbing) continue;
      suspect.isProbing = true;
      this.request(id, ApiVersions, {}).catch(() => suspect.isProbing = false);
    }
    if (unreachable.length > 0 && !this.isReporting) this.report(unreachable);
    if (this.suspects.size > 0) return;
    this.timer?.cancel();
    this.timer = null;
  }

  private report(ids: readonly number[]): void {
    const { alterPartition, nodeId, brokerEpoch, logger } = this.options;
    const partitions = ids.map((partitionIndex) => ({ partitionIndex }));
    const topics = [{ topicId: LINK_REPORT_TOPIC_ID, partitions }];
    this.isReporting = true;
    alterPartition({ brokerId: nodeId, brokerEpoch: brokerEpoch(), topics }).catch((error) => {
      logger.debug("failed to report unreachable leaders", { error: String(error) });
    }).finally(() => this.isReporting = false);
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }
}
