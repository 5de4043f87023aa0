/** Monkey-patches classes during a test, to plant bugs and verify that a checker detects them. */

/** Applies a patch and returns a function that reverts it. */
export type Patch = () => () => void;

/**
 * Replaces a method or an accessor and returns a function that restores it. Throws if `target` has
 * no such own member, so that a renamed member cannot silently disable a patch.
 */
export function replace(target: object, name: string, change: PropertyDescriptor): () => void {
  const before = Object.getOwnPropertyDescriptor(target, name);
  if (before === undefined) {
    throw new Error(`cannot patch "${name}": the target has no such member`);
  }
  Object.defineProperty(target, name, { ...before, ...change });
  return () => Object.defineProperty(target, name, before);
}

/** Replaces a method with one that is derived from the original. */
export function patchMethod<T extends object, K extends keyof T & string>(
  { prototype }: { readonly prototype: T },
  name: K,
  change: (original: T[K]) => (this: T, ...args: never[]) => unknown,
): Patch {
  return () => replace(prototype, name, { value: change(prototype[name]) });
}

/** Replaces a getter. */
export function patchAccessor<T extends object, K extends keyof T & string>(
  { prototype }: { readonly prototype: T },
  name: K,
  get: (this: T) => T[K],
): Patch {
  return () => replace(prototype, name, { get });
}

/** Bounds the walk along a chain of causes, which may be circular. */
const CAUSES_MAX = 16;

/**
 * Asserts that a check failed because of an injected bug. `failure` is what the check threw, or
 * null if it passed. A TypeError or ReferenceError, even as a cause, is not a detection: it is what
 * a patch throws if it no longer matches the code.
 */
export function assertDetected(failure: unknown): void {
  if (failure === null || failure === undefined) {
    throw new Error("the injected bug was not detected");
  }
  let error: unknown = failure;
  for (let depth = 0; error instanceof Error && depth < CAUSES_MAX; depth++) {
    if (error instanceof TypeError || error instanceof ReferenceError) {
      throw new Error(`the injected bug crashed instead of failing a check: ${error}`, {
        cause: failure,
      });
    }
    error = error.cause;
  }
}
