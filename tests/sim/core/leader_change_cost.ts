/**
 * Makes leader changes take virtual time. A simulated partition can then represent hundreds of real ones,
 * whose failover keeps a broker's CPU busy for seconds.
 */
import { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import { CorroboratedClock } from "../../../cluster/time/corroborated_clock.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { overrideMethod } from "./overrides.ts";
import type { SimulatedProcess } from "./simulated_process.ts";

/** The CPU time that one partition's leader change costs each of its replicas. */
export interface LeaderChangeCost {
  readonly newLeaderMs: number;
  readonly followerMs: number;
  /** The longest time for which this work blocks the event loop. */
  readonly sliceMs: number;
}

/** A process is identified by its clock. Nodes with any other clock are not affected. */
const charges = new WeakMap<Clock, (isNewLeader: boolean) => void>();

export function chargeLeaderChanges(process: SimulatedProcess, cost: LeaderChangeCost): void {
  const { newLeaderMs, followerMs, sliceMs } = cost;
  charges.set(
    process,
    (isNewLeader) => process.compute(isNewLeader ? newLeaderMs : followerMs, sliceMs),
  );
}

overrideMethod(
  ReplicaManager.prototype,
  (manager) => manager["applyPartition"],
  (apply) =>
    function (partition, image) {
      const { clock, nodeId } = this["options"];
      const charge = charges.get(clock instanceof CorroboratedClock ? clock.system : clock);
      const isLeaderChange = partition.image !== null && partition.image.leader !== image.leader;
      if (isLeaderChange) charge?.(image.leader === nodeId);
      apply.call(this, partition, image);
    },
)();
