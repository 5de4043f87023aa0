/** Planted bugs of tiered storage. */
import { TieredPartition } from "../../../cluster/tiering/tiered_partition.ts";
import { DirectIo } from "../../../storage/remote/direct_io.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { PlantedBug } from "./planted_bug.ts";

export const TIERING_BUGS: Readonly<Record<string, PlantedBug>> = {
  "a replica evicts records that are not uploaded": {
    plant: overrideMethod(
      TieredPartition.prototype,
      (self) => self["evict"],
      (evict) =>
        function (log, manifest) {
          return evict.call(this, log, manifest && { ...manifest, endOffset: Infinity });
        },
    ),
    symptom: /has evicted the records/,
  },
  "a remote read omits the aborted transactions": {
    plant: overrideMethod(
      DirectIo.prototype,
      (self) => self.download,
      (download) =>
        async function (...args) {
          return { ...await download.apply(this, args), aborted: [] };
        },
    ),
    symptom: /output: offset \d+ has|records were acknowledged/,
  },
};
