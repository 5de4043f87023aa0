/** What a page does not begin with: it is loaded while nobody waits, or when it is needed. */
import { type ComponentType, lazy } from "react";

const loads = new Set<() => Promise<unknown>>();

/** A component of a module that comes later; it stands within a `Suspense`. */
export function later<M, P>(load: () => Promise<M>, find: (module: M) => ComponentType<P>) {
  loads.add(load);
  return lazy(async () => ({ default: find(await load()) }));
}

/** Loads all of it. What does not come now is asked for when somebody needs it. */
export function loadLater(): void {
  for (const load of loads) load().catch(() => {});
}
