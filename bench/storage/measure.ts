/** One storage measurement: Takhin's result and the raw baseline. */
import type { Figure } from "../results.ts";

export interface Sample {
  /** Null if the measurement has only a baseline. */
  readonly takhin: number | null;
  readonly raw: number;
}

export interface Measurement {
  readonly figure: Figure;
  /**
   * Takes one sample. Each round runs every measurement, so that background noise affects them
   * equally.
   */
  run(): Sample | Promise<Sample>;
  /** Releases its resources. */
  close?(): void | Promise<void>;
}

export const MB = 1_000_000;

/** Returns megabytes per second. */
export const megabytesPerSecond = (bytes: number, seconds: number): number => bytes / MB / seconds;
