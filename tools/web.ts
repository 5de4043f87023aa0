/**
 * `deno task web`: builds `services/console/web/` into `services/console/assets/`. The output is
 * committed, so that running Takhin does not need these packages. `web_test.ts` fails if it is
 * stale.
 */
import { build, type Metafile } from "esbuild";
import project from "../deno.json" with { type: "json" };
import { bundledPackages, collectLicenses } from "../npm/licenses.js";
import { install, ROOT } from "./staging.ts";

/** The bundled packages. Their versions come from `deno.json`. */
const PACKAGES = [
  "react",
  "react-dom",
  "@base-ui/react",
  "@tanstack/react-virtual",
  "uplot",
  "diff",
];

const SOURCES = `${ROOT}services/console/web/`;
export const ASSETS = `${ROOT}services/console/assets/`;

function versionOf(name: string): string {
  const target = Object.values(project.imports).find((each) => each.startsWith(`npm:${name}@`));
  if (target === undefined) throw new Error(`${name} is missing from the imports in deno.json`);
  return target.slice(`npm:${name}@`.length).split("/")[0];
}

/**
 * Installs the locked package versions from Deno's cache. The relative path is the same in every
 * clone, because esbuild's output depends on it.
 */
async function installPackages(): Promise<string> {
  const dependencies = Object.fromEntries(PACKAGES.map((name) => [name, versionOf(name)]));
  await install(`${ROOT}.cache/web/`, dependencies);
  return `${ROOT}.cache/web/node_modules`;
}

const ENTRY = "main.tsx";

/**
 * A second entry point. The modules that it shares with the first get their own chunk, which stays
 * the same between builds.
 */
const STABLE = "stable.ts";

function nameOf(path: string): string {
  return path.split("/").at(-1)!;
}

/** Returns the entry script, its stylesheet, and the chunks that it imports statically. */
function entryFiles({ outputs }: Metafile) {
  const [script, { cssBundle }] = Object.entries(outputs)
    .find(([, { entryPoint }]) => entryPoint === ENTRY)!;
  const needed = new Set([script]);
  for (const path of needed) {
    for (const { path: next, kind } of outputs[path].imports) {
      if (kind === "import-statement") needed.add(next);
    }
  }
  needed.delete(script);
  return { script: nameOf(script), styles: nameOf(cssBundle!), others: [...needed].map(nameOf) };
}

/** Builds `index.html`. It preloads the chunks, so that they download in parallel. */
async function indexHtml(metafile: Metafile): Promise<string> {
  const { script, styles, others } = entryFiles(metafile);
  const preloads = others.map((name) => `<link rel="modulepreload" href="${name}">`);
  const source = await Deno.readTextFile(`${SOURCES}index.html`);
  return source
    .replace("main.css", styles)
    .replace(ENTRY, script)
    .replace("</head>", `  ${preloads.join("\n    ")}\n  </head>`);
}

/** Builds the console. Returns its files by name. */
export async function buildPage(): Promise<Map<string, Uint8Array>> {
  const modules = await installPackages();
  const { outputFiles, metafile } = await build({
    absWorkingDir: SOURCES,
    entryPoints: [ENTRY, STABLE],
    outdir: "out",
    entryNames: "[name]-[hash]",
    chunkNames: "[name]-[hash]",
    assetNames: "[name]-[hash]",
    bundle: true,
    splitting: true,
    format: "esm",
    target: ["chrome111", "firefox115", "safari16.4"],
    jsx: "automatic",
    minify: true,
    charset: "utf8",
    legalComments: "none",
    define: { "process.env.NODE_ENV": '"production"' },
    nodePaths: [modules],
    tsconfigRaw: {},
    metafile: true,
    write: false,
    logLevel: "warning",
  });
  const files = new Map(outputFiles.map(({ path, contents }) => [nameOf(path), contents]));
  const [unused] = Object.entries(metafile.outputs).find(([, each]) => each.entryPoint === STABLE)!;
  files.delete(nameOf(unused));
  files.set("index.html", new TextEncoder().encode(await indexHtml(metafile)));
  for (const name of ["icon.svg", "theme.js"]) {
    files.set(name, await Deno.readFile(SOURCES + name));
  }
  const licenses = collectLicenses(bundledPackages(metafile, SOURCES));
  files.set("LICENSES.txt", new TextEncoder().encode(licenses));
  return files;
}

if (import.meta.main) {
  const files = await buildPage();
  await Deno.remove(ASSETS, { recursive: true }).catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  });
  await Deno.mkdir(ASSETS);
  let bytes = 0;
  for (const [name, content] of files) {
    await Deno.writeFile(ASSETS + name, content);
    bytes += content.length;
  }
  console.log(
    `wrote services/console/assets: ${files.size} files, ${Math.round(bytes / 1024)} KiB`,
  );
}
