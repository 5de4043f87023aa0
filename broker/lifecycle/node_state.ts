/** How far a node is in its life (`BrokerState` in Kafka), with Kafka's numbers. */
import type { Clock } from "../../lib/async/clock.ts";
import type { RecoveryLeft } from "../../storage/recovery/recover_logs.ts";

const STATES = { starting: 1, recovering: 2, running: 3, stopping: 6 } as const;

export type NodeStateName = keyof typeof STATES;

export class NodeState {
  private current: NodeStateName = "starting";
  /** When it came to be, in milliseconds since 1970. */
  sinceMs: number;
  /** What is left of the recovery of logs, by directory. */
  readonly toRecover = new Map<string, RecoveryLeft>();

  constructor(private readonly clock: Clock) {
    this.sinceMs = clock.now();
  }

  get name(): NodeStateName {
    return this.current;
  }

  get number(): number {
    return STATES[this.current];
  }

  become(name: NodeStateName): void {
    this.current = name;
    this.sinceMs = this.clock.now();
  }
}
