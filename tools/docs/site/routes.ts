/** Maps the links of the manual, which are written for the repository, to those of the site. */
import { posix } from "node:path";

/** The files outside `docs/` that are part of the site, in its directory `project/`. */
export const PROJECT_FILES: readonly string[] = [
  "ARCHITECTURE.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  "bench/EXTRAS.md",
  "bench/RESULTS.md",
  "bench/TARGETS.md",
  "bench/plots/",
];

const DOCS = "docs/";
const PROJECT = "project/";

/** Returns the path in the repository that a link names. `page` is relative to the site's root. */
export function linkedPath(page: string, link: string): string {
  const [path] = link.split("#");
  const source = page.startsWith(PROJECT) ? page.slice(PROJECT.length) : DOCS + page;
  return posix.join(posix.dirname(source), path || posix.basename(source));
}

export function isInManual(path: string): boolean {
  return [DOCS, ...PROJECT_FILES].some((prefix) => path.startsWith(prefix));
}

/** Returns the path of a file of the manual relative to the site's root. */
export function sitePath(path: string): string {
  return path.startsWith(DOCS) ? path.slice(DOCS.length) : PROJECT + path;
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
  return `/${sitePath(path)}`.replace(/\/README\.md$/, "/").replace(/\.md$/, ".html") + hash;
}
