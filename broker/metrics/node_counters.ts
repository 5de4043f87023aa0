/** The counters that a node updates as it runs. All other metrics are computed on demand. */
import { CounterStore } from "../../metrics/counter_store.ts";
import { TopicTrafficRegistry } from "../../metrics/topic_traffic.ts";
import { RequestMetrics } from "./request_metrics.ts";

export class NodeCounters {
  private readonly store = new CounterStore();
  readonly topics = new TopicTrafficRegistry(this.store);
  readonly requests = new RequestMetrics(this.store);
  /** The number of Produce requests that are waiting for acknowledgment. */
  unacknowledged = 0;
}
