/** Whether the node answers: the page says so once, in one place, and goes on with what it has. */
import { useSyncExternalStore } from "react";
import { Listeners } from "../listeners.ts";

let reachable = true;
const listeners = new Listeners();

export function setReachable(now: boolean): void {
  if (reachable === now) return;
  reachable = now;
  listeners.tell();
}

export function useReachable(): boolean {
  return useSyncExternalStore(listeners.subscribe, () => reachable);
}
