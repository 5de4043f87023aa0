/**
 * Whether the server is reachable. While it is not, pages show cached data below a single banner.
 */
import { useSyncExternalStore } from "react";
import { Listeners } from "../listeners.ts";

let reachable = true;
const listeners = new Listeners();

export function setReachable(value: boolean): void {
  if (reachable === value) return;
  reachable = value;
  listeners.notify();
}

export function useReachable(): boolean {
  return useSyncExternalStore(listeners.subscribe, () => reachable);
}
