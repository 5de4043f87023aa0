/** Planted bugs that revert the handling of full and stalled disks. */
import { DeletedTopics } from "../../../cluster/disk_pressure/deleted_topics.ts";
import { Disks } from "../../../storage/space/disks.ts";
import { IoWatchdog } from "../../../storage/space/io_watchdog.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { DISK_FAULTS } from "../workloads/disks/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

export interface DiskBug extends PlantedBug {
  /** The fault with which the searched histories start. */
  readonly fault: typeof DISK_FAULTS[number];
}

export const DISK_BUGS: Readonly<Record<string, DiskBug>> = {
  "a node keeps no reserve and releases no space": {
    plant: overrideMethod(Disks.prototype, (self) => self.at, () => () => undefined),
    symptom: /exited|ENOSPC|until the nodes are ready/,
    fault: "startWithoutBallast",
  },
  "a topic that was deleted while the node was down stays as a stray": {
    plant: overrideMethod(DeletedTopics.prototype, (self) => self.onImage, () => () => {}),
    symptom: /until the deleted topic has no files/,
    fault: "deleteWhileDown",
  },
  "a hung fsync has no deadline": {
    plant: overrideMethod(
      IoWatchdog.prototype,
      (self) => self.check,
      (check) =>
        function (...args) {
          check.apply(this, args);
          this.isTimedOut = false;
        },
    ),
    symptom: /until acks=all writes succeed/,
    fault: "stallOne",
  },
};
