/** The text files of the repository, for the tests of the manual. */
import { extractAnchors } from "./links.ts";

export const ROOT: URL = new URL("../../", import.meta.url);

/** Directories that hold no files written for this project. */
const SKIPPED = new Set([
  ".git",
  ".cache",
  "node_modules",
  "coverage",
  "dist",
  "assets",
]);

const TEXT_FILE = /\.(md|tsx?|m?js|json|ya?ml|proto|sh|py|java|go|service)$|(^|\/)Dockerfile$/;

function* textFiles(directory = ""): Generator<string> {
  for (const { name, isDirectory, isFile } of Deno.readDirSync(new URL(directory, ROOT))) {
    const path = directory + name;
    if (isDirectory && !SKIPPED.has(name)) yield* textFiles(`${path}/`);
    else if (isFile && TEXT_FILE.test(path)) yield path;
  }
}

export const FILES: readonly string[] = [...textFiles()];
export const PAGES: readonly string[] = FILES.filter((path) => path.endsWith(".md"));

export function read(path: string): string {
  return Deno.readTextFileSync(new URL(path, ROOT));
}

/** Whether the file exists and, if it is a Markdown page, has the URL's anchor. */
export function resolves(url: URL): boolean {
  if (!url.href.startsWith(ROOT.href)) return false;
  try {
    Deno.statSync(url);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
  if (url.hash === "" || !url.pathname.endsWith(".md")) return true;
  return extractAnchors(Deno.readTextFileSync(url)).has(decodeURIComponent(url.hash.slice(1)));
}
