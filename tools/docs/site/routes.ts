/** Maps the links of the manual, which are written for the repository, to those of the site. */
import { posix } from "node:path";

/** Returns the path in the repository that a link names. `page` is relative to `docs/`. */
export function linkedPath(page: string, link: string): string {
  const [path] = link.split("#");
  return posix.join("docs", posix.dirname(page), path || posix.basename(page));
}

export function isInManual(path: string): boolean {
  return path.startsWith("docs/");
}

/** Returns where the site has the text copy of a file outside the manual. */
export function copyRoute(path: string): string {
  // Web servers hide names that start with a dot.
  return `/source/${path.replace(/\/$/, "").replace(/(^|\/)\./g, "$1")}.txt`;
}

/**
 * Returns a URL, or a path that starts at the site's root. A link that leaves the manual points
 * below `sourceUrl`, or to a text copy if there is none.
 */
export function siteLink(page: string, link: string, sourceUrl?: string): string {
  if (link.startsWith("#") || URL.canParse(link)) return link;
  const path = linkedPath(page, link);
  const hash = link.replace(/^[^#]*/, "");
  if (!isInManual(path)) return sourceUrl ? `${sourceUrl}/${path}${hash}` : copyRoute(path);
  return path.slice("docs".length).replace(/\/README\.md$/, "/").replace(/\.md$/, ".html") + hash;
}
