/** Simulated clients write too little to fill a disk's backlog, so an imaginary file fills it. */
import type { Broker } from "../../../server/broker.ts";
import { OVERSHOOT_BYTES_MIN } from "../../../storage/writeback/directory_writeback.ts";
import { internalsOf } from "./internals.ts";

/**
 * Makes the node's bulk writers wait until `until` resolves, and with `overloads` also rejects their
 * records. The node's disk must report a dirty limit of 0.
 */
export function saturateDisk(
  broker: Broker,
  overloads: boolean,
  until: Promise<void>,
): void {
  const { logs } = internalsOf(broker);
  const file = { writeBack: () => until.then(() => true) };
  const bytes = overloads ? 2 * OVERSHOOT_BYTES_MIN : OVERSHOOT_BYTES_MIN / 2;
  for (const directory of logs.directories) {
    logs.io.writebackOf(directory).recordWrite(file, 0, bytes);
  }
}
