/**
 * Hash-based routing. Every view has a URL, and the console works under any proxy path prefix
 * without configuration.
 */
import { useMemo, useSyncExternalStore } from "react";
import { Listeners } from "./listeners.ts";

export interface Route {
  readonly segments: readonly string[];
  readonly query: URLSearchParams;
}

export interface RouteProps {
  /** The path segments after the section's name. */
  readonly rest: readonly string[];
}

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

const listeners = new Listeners();
globalThis.addEventListener("hashchange", listeners.notify);
globalThis.addEventListener("popstate", listeners.notify);

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // The segment contains a stray `%`.
  }
}

export function parseRoute(hash: string): Route {
  const [path, ...query] = hash.replace(/^#/, "").split("?");
  return {
    segments: path.split("/").filter((segment) => segment !== "").map(decoded),
    query: new URLSearchParams(query.join("?")),
  };
}

export function currentRoute(): Route {
  return parseRoute(location.hash);
}

/** Returns a view's URL. Omits query values that are undefined, null, false or empty. */
export function linkTo(segments: readonly string[], query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined || value === null || value === false || value === "") continue;
    parameters.set(name, String(value));
  }
  const path = segments.map(encodeURIComponent).join("/");
  const tail = parameters.size === 0 ? "" : `?${parameters}`;
  return `#/${path}${tail}`;
}

export function navigate(link: string, { replace = false } = {}): void {
  if (replace) history.replaceState(null, "", link);
  else history.pushState(null, "", link);
  listeners.notify();
}

/** Updates the current view's query parameters without adding a history entry. */
export function changeQuery(change: Query): void {
  const { segments, query } = currentRoute();
  navigate(linkTo(segments, { ...Object.fromEntries(query), ...change }), { replace: true });
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(listeners.subscribe, () => location.hash);
  return useMemo(() => parseRoute(hash), [hash]);
}
