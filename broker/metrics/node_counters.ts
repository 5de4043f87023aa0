/** The counters that a node updates as it runs. All other metrics are computed on demand. */
import { Numbers } from "../../metrics/numbers.ts";
import { TopicTraffics } from "../../metrics/topic_traffic.ts";
import { RequestMetrics } from "./request_metrics.ts";

export class NodeCounts {
  private readonly numbers = new Numbers();
  readonly topics = new TopicTraffics(this.numbers);
  readonly requests = new RequestMetrics(this.numbers);
  /** The number of Produce requests that are waiting for acknowledgment. */
  unacknowledged = 0;
}
