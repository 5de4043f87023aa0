/** Planted bugs in the demotion of a slow broker, for `workloads/slow_nodes/`. */
import { Partition } from "../../../cluster/replicas/partition.ts";
import { Leadership } from "../../../cluster/replication/leadership.ts";
import { Replication } from "../../../cluster/replication/replication.ts";
import { SlowBrokerDetector } from "../../../cluster/slow_broker/slow_broker_detector.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { SlowScenario } from "../workloads/slow_nodes/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

interface SlowNodeBug extends PlantedBug {
  readonly scenario: SlowScenario;
}

export const SLOW_NODE_BUGS: Readonly<Record<string, SlowNodeBug>> = {
  "an early shrink goes below the floor": {
    scenario: "faultWhileDegraded",
    symptom: /expected an early shrink to retain at least/,
    plant: overrideMethod(Leadership.prototype, (self) => self["canSpare"], () => () => true),
  },
  "an early shrink ignores racks": {
    scenario: "steadyFault",
    symptom: /expected an early shrink to retain more than one rack/,
    plant: overrideMethod(Replication.prototype, (self) => self.rackOf, () => () => null),
  },
  "a leader with unreplicated acks=1 records is moved": {
    scenario: "steadyFault",
    symptom: /expected to read every acks=1 record/,
    plant: overrideMethod(Partition.prototype, (self) => self.offerMove, () => () => true),
  },
  "a slow broker returns after one second": {
    scenario: "flappingFault",
    symptom: /times per minute/,
    plant: overrideMethod(
      SlowBrokerDetector.prototype,
      (self) => self["probationMs"],
      () => () => 1000,
    ),
  },
};
