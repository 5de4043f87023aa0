/**
 * Every view is a link. Its place stands behind `#`, so that the page works below any path of any proxy
 * without being told where it is.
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
globalThis.addEventListener("hashchange", listeners.tell);
globalThis.addEventListener("popstate", listeners.tell);

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // Somebody typed a `%`.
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

/** The address of a view. Values that are undefined, null, false or empty are left out. */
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

export function go(link: string, { replace = false } = {}): void {
  if (replace) history.replaceState(null, "", link);
  else history.pushState(null, "", link);
  listeners.tell();
}

/** The same view with other parameters: this makes no entry in the browser's history. */
export function changeQuery(change: Query): void {
  const { segments, query } = currentRoute();
  go(linkTo(segments, { ...Object.fromEntries(query), ...change }), { replace: true });
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(listeners.subscribe, () => location.hash);
  return useMemo(() => parseRoute(hash), [hash]);
}
