/** The lifecycle states of a node, numbered as in Kafka's `BrokerState`. */
import type { Clock } from "../../lib/async/clock.ts";
import type { RemainingRecovery } from "../../storage/recovery/recover_logs.ts";

const STATES = { starting: 1, recovering: 2, running: 3, stopping: 6 } as const;

export type NodeStateName = keyof typeof STATES;

export class NodeState {
  private current: NodeStateName = "starting";
  /** When the node entered this state, as Unix time in milliseconds. */
  sinceMs: number;
  /** The remaining log recovery work, by log directory. */
  readonly toRecover = new Map<string, RemainingRecovery>();

  constructor(private readonly clock: Clock) {
    this.sinceMs = clock.now();
  }

  get name(): NodeStateName {
    return this.current;
  }

  get number(): number {
    return STATES[this.current];
  }

  transitionTo(name: NodeStateName): void {
    this.current = name;
    this.sinceMs = this.clock.now();
  }
}
