/** For hot paths that usually complete without waiting, and should then create no promise. */

export type MaybePromise<T> = T | Promise<T>;

/** Calls `next` with the value: immediately, unless it is a promise. */
export function andThen<T, R>(
  value: MaybePromise<T>,
  next: (value: T) => MaybePromise<R>,
): MaybePromise<R> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/**
 * A result that is best computed after the microtasks that are already queued. It can be awaited like a promise, but a
 * caller with many of them can instead evaluate all in one microtask. It must be awaited or evaluated exactly once.
 */
export class Deferred<T> implements PromiseLike<T> {
  constructor(readonly evaluate: () => MaybePromise<T>) {}

  then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return Promise.resolve().then(this.evaluate).then(onValue, onError);
  }
}

export type Eventual<T> = MaybePromise<T> | Deferred<T>;

/** For callers off the hot path. */
export function undefer<T>(value: Eventual<T>): MaybePromise<T> {
  return value instanceof Deferred ? value.then() : value;
}
