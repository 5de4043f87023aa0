/** Checks the application's functions. After that, the DSL and the operators treat keys and values as `unknown`. */
import { describe } from "../../codecs/describe.ts";
import type { Fold } from "../operators/aggregate.ts";
import type { UserFunction } from "../operators/stateless.ts";

export function requireFunction(operator: string, role: string, callback: unknown): UserFunction {
  if (typeof callback === "function") return callback as UserFunction;
  throw new TypeError(`The ${role} of ${operator} is ${describe(callback)}: pass a function`);
}

/** Rejects a function that is async or returns a promise, which would pass for a true predicate or a value of `{}`. */
export function synchronous(operator: string, role: string, callback: unknown): UserFunction {
  const call = requireFunction(operator, role, callback);
  const reject = (problem: string): never => {
    throw new TypeError(
      `The ${role} of ${operator} ${problem}, but must be synchronous: ` +
        "do asynchronous work in mapAsync()",
    );
  };
  if (Object.prototype.toString.call(call).startsWith("[object Async")) reject("is async");
  return (...args) => {
    const result = call(...args);
    if (!isThenable(result)) return result;
    // An unhandled rejection would end the process before the mistake is reported.
    if (result instanceof Promise) result.catch(() => {});
    return reject("returned a promise");
  };
}

function isThenable(value: unknown): boolean {
  return typeof value === "object" && value !== null && "then" in value &&
    typeof value.then === "function";
}

/** Rejects an undefined result, because a forgotten `return` would silently delete the key's aggregate. */
export function folding(operator: string, role: string, callback: unknown): UserFunction {
  const call = synchronous(operator, role, callback);
  return (...args) => {
    const result = call(...args);
    if (result !== undefined) return result;
    throw new TypeError(`The ${role} returned undefined: return the aggregate, or null for none`);
  };
}

export function counting(step: 1 | -1): Fold {
  return (count) => Number(count ?? 0) + step;
}

/** The first value of a key is its aggregate. */
export function reducing(operator: string, role: string, reducer: unknown): Fold {
  const reduce = folding(operator, role, reducer);
  return (aggregate, value) => aggregate === null ? value : reduce(aggregate, value);
}

export function aggregating(operator: string, initial: unknown, add: unknown): Fold {
  const start = folding(operator, "initializer", initial);
  const next = folding(operator, "aggregator", add);
  return (aggregate, value, key) => next(aggregate ?? start(), value, key);
}
