/**
 * Builds the modules that run in an application's process into `dist/sdk/` (ADR 49). Each is one CommonJS file,
 * which an ES module re-exports.
 */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import {
  CLIENT_LIBRARIES,
  NATIVE_PACKAGES,
  OPTIONAL_PEERS,
  relocateReferences,
  SHARED_TYPES,
} from "./contents.js";
import * as realms from "./shims/realms.js";

const root = fileURLToPath(new URL("../", import.meta.url));
const shim = (name) => join(root, "npm", "shims", `${name}.js`);
const nameOf = (path) => relative(root, path).replaceAll(sep, "/");

/** The declarations need these, whatever the application's `target` is. */
const TYPE_LIBRARIES =
  '/// <reference lib="es2020" />\n/// <reference lib="esnext.disposable" />\n';

/**
 * Drops a module in `protocol/` or `config/` if none of its exports is used. These modules declare
 * messages and configs with top-level calls, which the bundler would keep as possible side effects.
 */
const unusedDeclarations = {
  name: "unused-declarations",
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.ts$/ }, ({ path: specifier, resolveDir }) => {
      const path = resolve(resolveDir, specifier);
      return /^(?:protocol|config)\//.test(nameOf(path)) ? { path, sideEffects: false } : undefined;
    });
  },
};

const shims = {
  name: "shims",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[^.]/, namespace: "file" }, ({ path, importer }) => {
      if (NATIVE_PACKAGES.includes(path)) return { path: shim("bindings"), sideEffects: false };
      if (OPTIONAL_PEERS.includes(path)) return { path: shim(path) };
      if (path === "node:zlib" && nameOf(importer) === "lib/compression/zstd.ts") {
        return { path: shim("zlib") };
      }
      if (path.startsWith("node:")) return { path, namespace: "builtin", sideEffects: false };
    });
    // `require` throws if the application is bundled as an ES module.
    onLoad({ filter: /^/, namespace: "builtin" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule?.("${path}") ?? require("${path}");`,
    }));
    onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      loader: "ts",
      contents: relocateReferences(nameOf(path), await readFile(path, "utf8")).replace(
        /(?<=\binstanceof )\w+/g,
        (type) => `AnyRealm${type}` in realms ? `AnyRealm${type}` : type,
      ),
    }));
  },
};

/** Writes declarations as CommonJS, which both module formats can import. */
async function writeTypes(source, target) {
  const text = (await readFile(join(root, source), "utf8")).replaceAll('.d.ts";', '.cjs";');
  await mkdir(dirname(target), { recursive: true });
  await writeFile(target.replace(/ts$/, "cts"), TYPE_LIBRARIES + text);
}

/**
 * @param {(settings: object) => Promise<void>} bundle Runs esbuild.
 * @param {string} output The `dist/` directory.
 * @param {string} zstdWasm The path of libzstd's WebAssembly build.
 */
export async function buildLibraries(bundle, output, zstdWasm) {
  const outdir = join(output, "sdk");
  const entryPoints = [
    { in: "npm/mod.js", out: "launcher" },
    ...Object.entries(CLIENT_LIBRARIES).map(([out, path]) => ({ in: `${path}mod.ts`, out })),
  ];
  await bundle({
    entryPoints,
    outdir,
    outExtension: { ".js": ".cjs" },
    format: "cjs",
    splitting: false,
    target: "node18",
    banner: { js: '"use strict";' },
    external: ["./zstd_wasm.cjs"],
    plugins: [shims, unusedDeclarations],
    inject: ["polyfills", "realms", "module_url"].map(shim),
    // Node.js and Bun print the source line of an uncaught error, which would be the entire file.
    minifyWhitespace: false,
  });
  const wasm = await readFile(zstdWasm, "base64");
  await writeFile(join(outdir, "zstd_wasm.cjs"), `module.exports = "${wasm}";\n`);
  for (const { out } of entryPoints) {
    const names = Object.keys(createRequire(import.meta.url)(join(outdir, `${out}.cjs`))).join(
      ", ",
    );
    await writeFile(join(outdir, `${out}.js`), `export { ${names} } from "./${out}.cjs";\n`);
  }
  await writeTypes("npm/mod.d.ts", join(outdir, "launcher.d.ts"));
  for (const file of SHARED_TYPES) await writeTypes(file, join(output, file));
  for (const directory of Object.values(CLIENT_LIBRARIES)) {
    const file = `${directory}api.d.ts`;
    await writeTypes(file, join(output, file));
    await writeFile(join(output, file), 'export * from "./api.cjs";\n');
  }
}
