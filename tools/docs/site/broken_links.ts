/** Checks the links, anchors, images and scripts of the built site. */

const ORIGIN = "https://site.invalid";

function attributeValues(html: string, name: string): string[] {
  const pattern = new RegExp(`<\\w+(?: [^<>]*?)? ${name}="([^"]*)"`, "g");
  return [...html.matchAll(pattern)].map(([, value]) => value);
}

/**
 * Returns `PAGE: LINK` for each broken link within the site. `files` maps the URL path of each
 * file to its HTML, which is empty for other kinds of files.
 */
export function findBrokenLinks(files: ReadonlyMap<string, string>): string[] {
  const anchors = new Map(
    [...files].map(([path, html]) => [path, new Set(["", ...attributeValues(html, "id")])]),
  );
  const resolves = ({ origin, pathname, hash }: URL) => {
    if (origin !== ORIGIN) return true;
    const path = decodeURIComponent(pathname).replace(/\/$/, "/index.html");
    return anchors.get(path)?.has(decodeURIComponent(hash.slice(1))) ?? false;
  };
  return [...files].flatMap(([path, html]) =>
    attributeValues(html, "(?:href|src)")
      .filter((link) => !resolves(new URL(link, ORIGIN + path)))
      .map((link) => `${path}: ${link}`)
  );
}
