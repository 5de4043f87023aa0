/** The faults of the `failover` part, and the cluster that they are applied to. */
import { sleep } from "../../tests/support/sleep.ts";
import type { NewTopic } from "../../tests/support/topics.ts";
import type { FaultyNode } from "../faults/faulty_node.ts";
import type { Role } from "../faults/schedule.ts";
import {
  LIGHT_PACE,
  MIN_ISR,
  NODE_IDS,
  replicasOf,
  topicPerNode,
  type Workload,
} from "../faults/topics.ts";

export const CORES_PER_NODE = 1 / 6;
export const PAUSES_SECONDS = [1, 2.5, 5];
/** It exceeds `broker.session.timeout.ms`, so that the restart does not shorten the failover. */
export const DOWNTIME_MS = 10_000;
export const KILL = "kill";

/** A multiple of the node count. Small topics let the nodes keep up while they are created. */
const PARTITIONS_PER_TOPIC = 600;

export interface Step {
  /** The step is applied once for each, to a different node, which has that role if one is left. */
  readonly roles: readonly Role[];
  apply(node: FaultyNode): Promise<void>;
}

const pauseOf = (seconds: number): Step => ({
  roles: ["active controller", "other node", "other node"],
  apply: (node) => node.pause(seconds * 1000),
});

/** The kill is last, because it is the step that a cluster is least likely to recover from. */
export const STEPS: Readonly<Record<string, Step>> = {
  ...Object.fromEntries(
    PAUSES_SECONDS.map((seconds) => [`pause of ${seconds} s`, pauseOf(seconds)]),
  ),
  [KILL]: {
    roles: ["other node"],
    async apply(node) {
      await node.kill();
      await sleep(DOWNTIME_MS);
      node.start();
    },
  },
};

export const WORKLOAD: Workload = {
  label: "busy partitions",
  client: "librdkafka",
  pace: LIGHT_PACE,
  topics: [...topicPerNode("busy-a"), ...topicPerNode("busy-b")],
};

/** Rounds up, so that all nodes lead equally many partitions, and their faults are comparable. */
export const balancedCount = (partitions: number): number =>
  Math.ceil(partitions / NODE_IDS.length) * NODE_IDS.length;

/** Returns the topics that fill the cluster up to `partitions`. */
export function idleTopics(partitions: number): NewTopic[] {
  const idle = partitions - WORKLOAD.topics.length;
  return Array.from({ length: Math.ceil(idle / PARTITIONS_PER_TOPIC) }, (_, i) => {
    const length = Math.min(PARTITIONS_PER_TOPIC, idle - i * PARTITIONS_PER_TOPIC);
    const replicas = Array.from({ length }, (_, index) => replicasOf(index));
    return { name: `idle-${i}`, replicas, configs: MIN_ISR };
  });
}
