/** Code that the first page does not need. It is preloaded when idle, or loaded on first use. */
import { type ComponentType, lazy } from "react";

const loads = new Set<() => Promise<unknown>>();

/** Returns a lazily loaded component. Render it inside `Suspense`. */
export function lazyComponent<M, P>(load: () => Promise<M>, find: (module: M) => ComponentType<P>) {
  loads.add(load);
  return lazy(async () => ({ default: find(await load()) }));
}

/** Preloads all lazy components. A failure is ignored, because the load is retried on first use. */
export function preloadComponents(): void {
  for (const load of loads) load().catch(() => {});
}
