/**
 * `deno task site` builds the manual as a website in `.cache/site/dist`, and checks its links.
 * VitePress is installed in `.cache/site`, so that nothing else depends on it.
 */
import { cpSync, existsSync, readdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { VERSION } from "../../../lib/version.ts";
import { ROOT, start } from "../../staging.ts";
import { extractRelativeLinks } from "../links.ts";
import { findBrokenLinks } from "./broken_links.ts";
import type { Settings } from "./config.ts";
import { parseContents } from "./contents.ts";
import { copyRoute, isInManual, linkedPath, PROJECT_FILES, sitePath } from "./routes.ts";

const SITE = `${ROOT}.cache/site/`;
const PAGES = `${SITE}pages/`;
const OUTPUT = `${SITE}dist/`;
const VITEPRESS = "node_modules/vitepress/bin/vitepress.js";

async function run(command: string, ...args: string[]): Promise<void> {
  const { code } = await start(command, args, SITE, "inherit").status;
  if (code !== 0) throw new Error(`${command} ${args.join(" ")} exited with code ${code}`);
}

function pathsBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).sort();
}

async function install(): Promise<void> {
  cpSync(`${ROOT}tools/docs/site/project`, SITE, { recursive: true });
  const lock = Deno.readTextFileSync(`${SITE}package-lock.json`);
  const installed = `${SITE}node_modules/.installed-lock`;
  if (existsSync(installed) && Deno.readTextFileSync(installed) === lock) return;
  await run("npm", "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--prefer-offline");
  Deno.writeTextFileSync(installed, lock);
}

/** Copies the linked files outside the manual as text. A directory becomes a list of its files. */
function copyLinkedFiles(): void {
  const paths = pathsBelow(PAGES).filter((page) => page.endsWith(".md")).flatMap((page) =>
    extractRelativeLinks(Deno.readTextFileSync(PAGES + page)).map((link) => linkedPath(page, link))
  );
  for (const path of new Set(paths.filter((path) => !isInManual(path)))) {
    const text = Deno.statSync(ROOT + path).isDirectory
      ? pathsBelow(ROOT + path).join("\n")
      : Deno.readTextFileSync(ROOT + path);
    const copy = `${PAGES}public${copyRoute(path)}`;
    Deno.mkdirSync(dirname(copy), { recursive: true });
    Deno.writeTextFileSync(copy, text);
  }
}

/** Vite resolves packages from a page's directory, so the pages are copied next to VitePress. */
function stagePages(settings: Settings): void {
  rmSync(PAGES, { recursive: true, force: true });
  for (const path of ["docs/", ...PROJECT_FILES]) {
    cpSync(ROOT + path, PAGES + sitePath(path), { recursive: true });
  }
  cpSync(`${ROOT}services/console/web/icon.svg`, `${PAGES}public/icon.svg`);
  if (!settings.sourceUrl) copyLinkedFiles();
  Deno.writeTextFileSync(`${SITE}.vitepress/settings.json`, JSON.stringify(settings));
}

function checkLinks(base: string): void {
  const files = new Map<string, string>();
  for (const path of pathsBelow(OUTPUT).filter((path) => Deno.statSync(OUTPUT + path).isFile)) {
    files.set(base + path, path.endsWith(".html") ? Deno.readTextFileSync(OUTPUT + path) : "");
  }
  const broken = findBrokenLinks(files);
  if (broken.length > 0) throw new Error(`The site has broken links:\n${broken.join("\n")}`);
}

const { values } = parseArgs({
  args: Deno.args,
  options: {
    base: { type: "string", default: "/" },
    "source-url": { type: "string" },
    serve: { type: "boolean" },
  },
});
const base = `/${values.base}/`.replace(/\/+/g, "/");
await install();
stagePages({
  base,
  version: VERSION,
  sourceUrl: values["source-url"]?.replace(/\/$/, ""),
  chapters: parseContents(Deno.readTextFileSync(`${ROOT}docs/README.md`)),
});
await run("node", VITEPRESS, "build");
checkLinks(base);
console.log(`Built the site in ${OUTPUT}`);
if (values.serve) await run("node", VITEPRESS, "preview");
