/**
 * Property-based testing. Only this file imports `fast-check`. Tests without an explicit seed use a
 * fixed one, so that failures are reproducible. Set PROPERTY_SEED to try other inputs.
 */
import fc from "fast-check";
import { integerVariable, scaled } from "./runs.ts";

fc.configureGlobal({ seed: integerVariable("PROPERTY_SEED", 1, 0), numRuns: scaled(100) });

/** Runs the `n`th case of a seed, counted from 1. Throws the property's error without shrinking. */
export function runCase<T>(
  property: fc.IRawProperty<T>,
  seed: number,
  n: number,
): Promise<void> | void {
  const rethrow = ({ failed, errorInstance }: fc.RunDetails<T>) => {
    if (failed) throw errorInstance;
  };
  const result = fc.check(property, { seed, path: `${n - 1}`, numRuns: 1, endOnFailure: true });
  return result instanceof Promise ? result.then(rethrow) : rethrow(result);
}

export { fc };
