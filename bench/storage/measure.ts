/** One storage measurement: Takhin's result and the raw baseline. */
import type { Figure } from "../results.ts";

export interface Measured {
  /** Null if the measurement has only a baseline. */
  readonly takhin: number | null;
  readonly raw: number;
}

export interface Measure {
  readonly figure: Figure;
  /**
   * Takes one sample. Each round runs every measurement, so that background noise affects them
   * equally.
   */
  run(): Measured | Promise<Measured>;
  /** Releases its resources. */
  close?(): void | Promise<void>;
}

export const MB = 1_000_000;

/** Returns megabytes per second. */
export const megabytes = (bytes: number, seconds: number): number => bytes / MB / seconds;
