/**
 * Overrides methods and getters of product classes, including private ones.
 *
 * The member is selected by an expression, such as `(shard) => shard["prepare"]`, and not by a
 * string. The compiler therefore checks its name and type, and a rename updates it.
 */
import { type Patch, replace } from "../../../lib/testing/patches.ts";

type Method = (...args: never[]) => unknown;

/** Returns the name and descriptor of the selected member. Throws if `target` lacks it. */
function resolveMember<T extends object>(
  target: T,
  select: (instance: T) => unknown,
  kind: "value" | "get",
): [name: string, descriptor: PropertyDescriptor] {
  const name = String(select(new Proxy({} as T, { get: (_, key) => key })));
  const descriptor = Object.getOwnPropertyDescriptor(target, name);
  if (typeof descriptor?.[kind] !== "function") {
    const expected = kind === "get" ? "getter" : "method";
    throw new Error(`cannot override ${target.constructor.name}.${name}: no such ${expected}`);
  }
  return [name, descriptor];
}

/** Overrides a method of a prototype or of a plain object. `wrap` receives the original. */
export function overrideMethod<T extends object, M extends Method>(
  target: T,
  select: (instance: T) => M,
  wrap: (original: M) => (this: T, ...args: Parameters<M>) => ReturnType<M>,
): Patch {
  return () => {
    const [name, { value }] = resolveMember(target, select, "value");
    return replace(target, name, { value: wrap(value) });
  };
}

/** Overrides a getter of a prototype. `compute` receives the value of the original. */
export function overrideGetter<T extends object, V>(
  target: T,
  select: (instance: T) => V,
  compute: (original: V, instance: T) => NoInfer<V>,
): Patch {
  return () => {
    const [name, { get }] = resolveMember(target, select, "get");
    return replace(target, name, {
      get(this: T) {
        return compute(get!.call(this), this);
      },
    });
  };
}

/** Combines patches. They are undone in reverse order. */
export function allOf(...patches: readonly Patch[]): Patch {
  return () => {
    const undos = patches.map((patch) => patch());
    return () => undos.reverse().forEach((undo) => undo());
  };
}
