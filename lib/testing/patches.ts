/** Changes classes while a test runs: for faults that are planted to see that they are seen. */

/** Makes a change. Returns what takes it back. */
export type Patch = () => () => void;

/** Puts something else in the place of a method or an accessor. Returns what puts it back. */
export function replace(target: object, name: string, change: PropertyDescriptor): () => void {
  const before = Object.getOwnPropertyDescriptor(target, name)!;
  Object.defineProperty(target, name, { ...before, ...change });
  return () => Object.defineProperty(target, name, before);
}

/** Changes what a method does, by what it did. */
export function patchMethod<T extends object, K extends keyof T & string>(
  { prototype }: { readonly prototype: T },
  name: K,
  change: (original: T[K]) => (this: T, ...args: never[]) => unknown,
): Patch {
  return () => replace(prototype, name, { value: change(prototype[name]) });
}

/** Changes what an accessor returns. */
export function patchAccessor<T extends object, K extends keyof T & string>(
  { prototype }: { readonly prototype: T },
  name: K,
  get: (this: T) => T[K],
): Patch {
  return () => replace(prototype, name, { get });
}
