/**
 * Removes a broker that hangs or is isolated from the partitions that are being written (ADR 69). It is not
 * fenced, so it keeps all others until its session expires, as in Kafka.
 */
import type { MetadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { changePartition } from "../../partition_change.ts";
import type { SlowLinks } from "../../slow_broker/slow_links.ts";
import { canCommit, type Candidate, type Claim, type EarlyAction } from "./early_action.ts";

export class Bypass implements EarlyAction {
  private constructor(readonly brokerId: number, private readonly links: SlowLinks) {}

  /** The controller's own link may be the faulty one, so another node must confirm each fault. */
  static plan(
    unresponsiveIds: readonly number[],
    links: SlowLinks,
    controllerId: number,
  ): Bypass[] {
    return unresponsiveIds
      .filter((id) => links.witnessesOf(id).some((witness) => witness !== controllerId))
      .map((id) => new Bypass(id, links));
  }

  /** Followers report the partitions that it leads, and leaders those in which writes wait for it. */
  claims(): Claim[] {
    const { brokerId, links } = this;
    return links.witnessesOf(brokerId).flatMap((sender) => {
      const { waits, delayedPartitions, movablePartitions } = links.reportOf(sender)!;
      const isWaiting = waits.some((wait) => wait.brokerId === brokerId && wait.currentMs > 0);
      return [
        { sender, partitions: movablePartitions },
        { sender, partitions: isWaiting ? delayedPartitions : [] },
      ];
    });
  }

  change({ partition, context, senders }: Candidate): MetadataRecord | null {
    const { leader } = partition;
    const isr = partition.isr.filter((id) => id !== this.brokerId);
    if (isr.length === partition.isr.length || !canCommit(isr, partition, context)) return null;
    const witnesses = leader === this.brokerId ? isr : [leader];
    if (!witnesses.every((id) => senders.includes(id) && context.isAcceptableLeader(id))) {
      return null;
    }
    return changePartition(partition, { isr }, context);
  }
}
