/** What a node counts while it works; everything else is looked at when it is asked for. */
import { Numbers } from "../../metrics/numbers.ts";
import { TopicTraffics } from "../../metrics/topic_traffic.ts";
import { RequestMetrics } from "./request_metrics.ts";

export class NodeCounts {
  private readonly numbers = new Numbers();
  readonly topics = new TopicTraffics(this.numbers);
  readonly requests = new RequestMetrics(this.numbers);
  /** Produce requests whose acknowledgements are due. */
  unacknowledged = 0;
}
