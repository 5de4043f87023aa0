/** Shares one listener per signal. Adding a listener takes linear time, and Node.js warns about the 11th. */
const listenersOf = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `listener` if the signal is aborted later. Returns a function that removes the listener. */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = listenersOf.get(signal) ?? new Set();
  if (listeners.size === 0) {
    listenersOf.set(signal, listeners);
    signal.addEventListener("abort", notify);
  }
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) {
      signal.removeEventListener("abort", notify);
    }
  };
}

function notify(event: Event): void {
  for (const listener of listenersOf.get(event.target as AbortSignal)!) listener();
}
