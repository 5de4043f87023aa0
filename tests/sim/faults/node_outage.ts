/** Faults that stop a node for a while. */
import type { Machine } from "../core/machine.ts";
import type { NodeFault } from "./slow_node.ts";

export class NodeOutage implements NodeFault {
  readonly isDiskFault = false;

  constructor(readonly kind: "pause" | "kill", readonly machine: Machine) {}

  async inject(until: Promise<void>): Promise<void> {
    const { kind, machine } = this;
    if (kind === "pause") machine.hang();
    else machine.crash("killed");
    await until;
    if (kind === "pause") machine.resume();
    else await machine.start();
  }
}
