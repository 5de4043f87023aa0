import type { Target } from "../target.ts";

/** Sends requests to one broker and saves the responses in the target. */
export type Suite = (target: Target) => Promise<void>;

/** Suites that run in order on a dedicated broker, concurrently with the other sets. */
export interface SuiteSet {
  readonly name: string;
  /** The module that defines the set. Its imports determine whether a recording is stale. */
  readonly moduleUrl: string;
  /** Broker configs in addition to those of every set. */
  readonly configs?: Readonly<Record<string, string>>;
  /** The number of log directories (default: 1). */
  readonly logDirCount?: number;
  /**
   * Whether responses depend on the state that earlier suites leave. If so, every attempt at a suite
   * starts a new broker and runs those suites first.
   */
  readonly sharesState: boolean;
  readonly suites: Readonly<Record<string, Suite>>;
}
