/**
 * `deno task web`: builds the console's page from `services/console/web/` into `services/console/assets/`, which is committed,
 * so that nobody needs these packages who only runs Takhin. `web_test.ts` fails where that is stale.
 */
import { build, type Metafile } from "esbuild";
import project from "../deno.json" with { type: "json" };
import { install, ROOT } from "./staging.ts";

/** What the page is made of; the versions are those of `deno.json`. */
const PACKAGES = ["react", "react-dom", "@base-ui/react", "@tanstack/react-virtual", "uplot"];

const SOURCES = `${ROOT}services/console/web/`;
export const ASSETS = `${ROOT}services/console/assets/`;

function versionOf(name: string): string {
  const target = Object.values(project.imports).find((each) => each.startsWith(`npm:${name}@`));
  if (target === undefined) throw new Error(`deno.json does not name ${name}`);
  return target.slice(`npm:${name}@`.length).split("/")[0];
}

/**
 * Has the packages put into a folder, in the locked versions, from Deno's cache. Its place is the same in
 * every clone, since what esbuild writes depends on it.
 */
async function installPackages(): Promise<string> {
  const dependencies = Object.fromEntries(PACKAGES.map((name) => [name, versionOf(name)]));
  await install(`${ROOT}.cache/web/`, dependencies);
  return `${ROOT}.cache/web/node_modules`;
}

const ENTRY = "main.tsx";

/** What this imports, too, gets a file of its own, which stays the same from one build to the next. */
const STABLE = "stable.ts";

function nameOf(path: string): string {
  return path.split("/").at(-1)!;
}

/** The script that begins, its styles, and the scripts that it needs at once. */
function firstFiles({ outputs }: Metafile) {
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

/** The page itself. Its scripts are named, so that they come together and not one after the other. */
async function pageText(metafile: Metafile): Promise<string> {
  const { script, styles, others } = firstFiles(metafile);
  const preloads = others.map((name) => `<link rel="modulepreload" href="${name}">`);
  const source = await Deno.readTextFile(`${SOURCES}index.html`);
  return source
    .replace("main.css", styles)
    .replace(ENTRY, script)
    .replace("</head>", `  ${preloads.join("\n    ")}\n  </head>`);
}

/** Builds the page. Returns its files by name. */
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
  files.set("index.html", new TextEncoder().encode(await pageText(metafile)));
  for (const name of ["icon.svg", "theme.js"]) {
    files.set(name, await Deno.readFile(SOURCES + name));
  }
  files.set("LICENSES.txt", new TextEncoder().encode(await licenses(metafile)));
  return files;
}

/** The licences of all that went into the page ask to be shown with it. */
async function licenses({ inputs }: Metafile): Promise<string> {
  const folders = new Set(
    Object.keys(inputs).flatMap((path) =>
      /^.*node_modules\/(?:@[^/]+\/)?[^/]+\//.exec(path)?.[0] ?? []
    ),
  );
  const texts = await Promise.all(
    [...folders].sort().map(async (folder) => {
      const path = `${SOURCES}${folder}`;
      const { name, version } = JSON.parse(await Deno.readTextFile(`${path}package.json`));
      const file = [...Deno.readDirSync(path)].find((each) => /^licen[cs]e/i.test(each.name));
      if (file === undefined) throw new Error(`${name} has no licence`);
      return `${name} ${version}\n\n${(await Deno.readTextFile(path + file.name)).trim()}\n`;
    }),
  );
  return texts.join(`\n${"-".repeat(80)}\n\n`);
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
    `services/console/assets is written: ${files.size} files, ${Math.round(bytes / 1024)} KiB`,
  );
}
