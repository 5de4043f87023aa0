/**
 * Bundles the program into `dist/`, because Deno does not run TypeScript inside `node_modules`.
 * Dependency versions come from `deno.json`. Native bindings remain separate packages.
 *
 * Usage: node npm/build.js [--modules DIR] [--output DIR] [--program-only] [--commit HASH]
 *
 *   --modules DIR   Additional `node_modules` directory to resolve packages from
 *   --output DIR    Directory to replace with the result (default: dist)
 *   --program-only  Omit the entry points for embedding, and the client libraries
 *   --commit HASH   Commit to record (default: that of the source)
 */
import { existsSync, readdirSync } from "node:fs";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { build } from "esbuild";
import { buildLibraries } from "./build_libraries.js";
import { buildCommit } from "./commit.js";
import {
  ASSETS,
  COMMIT_MODULE,
  LIBRARY,
  NATIVE_PACKAGES,
  OPTIONAL_PEERS,
  PACKAGE_FILES,
  PROGRAM,
  relocateReferences,
  requireResolvable,
  WORKERS,
} from "./contents.js";
import { bundledPackages, collectLicenses, LICENSE_SEPARATOR, LICENSES_FILE } from "./licenses.js";

const root = fileURLToPath(new URL("../", import.meta.url));
const { imports, tasks } = JSON.parse(await readFile(`${root}deno.json`, "utf8"));

const { values: options } = parseArgs({
  options: {
    "modules": { type: "string" },
    "output": { type: "string" },
    "program-only": { type: "boolean" },
    "commit": { type: "string" },
  },
});
const commit = options.commit ?? buildCommit(root);
const output = resolve(options.output ?? `${root}dist`);
const entries = { ...PROGRAM, ...WORKERS, ...options["program-only"] ? {} : LIBRARY };

/** Maps each `npm:name@1.2.3/path` import in `deno.json` to its Node specifier. */
const alias = Object.fromEntries(
  Object.entries(imports).map(([name, target]) => [
    name,
    target.replace(/^npm:((?:@[^/]+\/)?[^@/]+)@[^/]+/, "$1"),
  ])
    // An alias also applies inside packages, which must resolve their own dependencies.
    .filter(([name, specifier]) => name !== specifier),
);

/**
 * Records the commit, and fails the build if a module refers to a worker or an asset that `contents.js` does
 * not list.
 */
const references = {
  name: "references",
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, async ({ path }) => {
      const name = relative(root, path).replaceAll(sep, "/");
      if (name.split("/").includes("node_modules")) return undefined;
      if (name === COMMIT_MODULE) {
        return { contents: `export const COMMIT = ${JSON.stringify(commit)};` };
      }
      return { contents: relocateReferences(name, await readFile(path, "utf8")), loader: "ts" };
    });
  },
};

const common = {
  absWorkingDir: root,
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  // Identifiers are not minified, so that stack traces stay readable. `keepNames` would achieve that
  // too, but it redefines the name of each closure whenever one is created, even on the request path.
  minifyWhitespace: true,
  minifySyntax: true,
  legalComments: "linked",
  alias,
  nodePaths: options.modules === undefined ? [] : [options.modules],
  external: [...NATIVE_PACKAGES, ...OPTIONAL_PEERS],
  plugins: [references],
  banner: {
    js:
      'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);',
  },
};

/** The directories of the packages whose code is in the output. */
const packages = [];

async function bundle(settings) {
  const { metafile } = await build({ ...common, ...settings, metafile: true });
  packages.push(...bundledPackages(metafile, root));
  return metafile;
}

function findPackageFile(specifier) {
  const directories = [...common.nodePaths, `${root}node_modules`];
  const file = directories.map((directory) => resolve(directory, specifier)).find(existsSync);
  if (file === undefined) throw new Error(`${specifier} is not installed; run \`npm install\``);
  return file;
}

if (options.output !== undefined && existsSync(output)) {
  const names = readdirSync(output);
  if (names.length > 0 && !names.includes("flags.json")) {
    throw new Error(`${output} is neither empty nor an earlier build; choose another --output`);
  }
}
await rm(output, { recursive: true, force: true });
const program = await bundle({
  entryPoints: Object.entries(entries).map(([out, file]) => ({ in: file, out })),
  outdir: output,
  target: "esnext",
});
requireResolvable(program.outputs);
if (!options["program-only"]) {
  const zstd = findPackageFile("@bokuweb/zstd-wasm");
  await buildLibraries(bundle, output, join(zstd, "dist/common/zstd.wasm"));
  packages.push(zstd);
}

for (const [name, directory] of Object.entries(ASSETS)) {
  await cp(join(root, directory), join(output, name), { recursive: true });
}
for (const [name, specifier] of Object.entries(PACKAGE_FILES)) {
  const file = findPackageFile(specifier);
  await cp(file, join(output, name), { dereference: true });
  packages.push(dirname(file));
}

// The console is built in advance, and its packages are not installed here.
const consoleLicenses = await readFile(join(root, ASSETS.assets, "LICENSES.txt"), "utf8");
await writeFile(
  join(output, LICENSES_FILE),
  collectLicenses(packages) + LICENSE_SEPARATOR + consoleLicenses,
);

/** The flags of `deno task takhin`. The `offline` flags restrict Deno to the installed packages. */
const flags = tasks.takhin.split(" ").filter((part) => part.startsWith("--"));
// Load the services (console, registry and proxy) on first use.
const lazy = "--unstable-lazy-dynamic-imports";
const offline = ["--no-config", "--node-modules-dir=manual", "--cached-only", "--no-remote", lazy];
await writeFile(join(output, "flags.json"), JSON.stringify([...offline, ...flags]));
