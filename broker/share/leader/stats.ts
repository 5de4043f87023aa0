/** The counters of share fetches and acknowledgements on this broker (KIP-1103). */
import {
  type AcknowledgementBatch,
  AcknowledgeType,
  isRenewal,
} from "../../../coordinator/share/partition/acknowledgements.ts";
import { CounterStore } from "../../../metrics/counter_store.ts";
import { LatencyHistogram } from "../../../metrics/durations.ts";

/** Like the counters of Fetch, these count the partitions in requests. */
export class TopicShareStats {
  fetches = 0;
  failedFetches = 0;
  acknowledgements = 0;
  failedAcknowledgements = 0;
}

export class ShareStats {
  /** The number of acknowledged offsets, indexed by `AcknowledgeType`. */
  readonly acknowledged: number[] = Object.values(AcknowledgeType).map(() => 0);
  /** By topic name. It has only topics that exist. */
  readonly topics = new Map<string, TopicShareStats>();
  /** Null until the first load has ended. */
  loadTimes: LatencyHistogram | null = null;

  recordLoad(ms: number): void {
    (this.loadTimes ??= new LatencyHistogram(new CounterStore())).record(ms);
  }

  of(topic: string): TopicShareStats {
    let stats = this.topics.get(topic);
    if (stats === undefined) this.topics.set(topic, stats = new TopicShareStats());
    return stats;
  }

  recordAcknowledged(batches: readonly AcknowledgementBatch[]): void {
    for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
      const count = types.length === 1 ? lastOffset - firstOffset + 1 : 1;
      for (const type of types) {
        this.acknowledged[isRenewal(type) ? AcknowledgeType.RENEW : type] += count;
      }
    }
  }
}
