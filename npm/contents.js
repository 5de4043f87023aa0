/**
 * The files that every distribution of Takhin contains: the npm package, the bundle and the compiled
 * executable. This module is JavaScript because Node reads it when npm builds the package.
 *
 * The tables map a name in `dist/` to a path in the repository.
 *
 * @typedef {Readonly<Record<string, string>>} Table
 */
import { isBuiltin } from "node:module";
import { posix } from "node:path";

/** @type {Table} */
export const PROGRAM = { main: "main.ts" };

/**
 * Entry points for programs that embed a broker. Only the npm package has them.
 * @type {Table}
 */
export const LIBRARY = { mod: "mod.ts", embedded: "npm/embedded.ts" };

/**
 * Client libraries that run in the application's process on Node.js 20, Bun and Deno, without the broker. Each
 * directory has the entry point `mod.ts` and the published types `api.d.ts`, and is exported as `takhin/NAME`
 * (see `exports` in `package.json`). Only the npm package has them, in `dist/sdk/`.
 * @type {Table}
 */
export const CLIENT_LIBRARIES = {
  client: "sdk/client/",
  connect: "sdk/connect/",
  queue: "sdk/queue/",
  streams: "sdk/streams/",
};

/**
 * Declarations that the libraries' `api.d.ts` files import.
 * @type {readonly string[]}
 */
export const SHARED_TYPES = [
  "sdk/codecs.d.ts",
  "sdk/connection.d.ts",
  "sdk/generated/kafka_errors.d.ts",
];

/**
 * The main modules of workers and child processes.
 * @type {Table}
 */
export const WORKERS = {
  batch: "broker/produce/pool/worker.ts",
  cleaner: "storage/cleaner/worker.ts",
  plugin: "connect/plugins/typescript/sandbox_thread.ts",
  connect: "connect/worker/entry.ts",
  recovery: "storage/recovery/worker.ts",
  remote: "storage/remote/worker.ts",
  search: "services/console/search/worker.ts",
  services: "server/service_process/child/entry.ts",
};

/**
 * Directories that are copied unchanged and read at run time.
 * @type {Table}
 */
export const ASSETS = {
  assets: "services/console/assets/",
  api_docs: "services/console/api_docs/",
};

/**
 * Files that are copied unchanged from a package's root directory. The source locates them with
 * `import.meta.resolve("SPECIFIER")`.
 * @type {Table}
 */
export const PACKAGE_FILES = {
  "api_docs/swagger-ui-bundle.js": "swagger-ui-dist/swagger-ui-bundle.js",
  "api_docs/swagger-ui.css": "swagger-ui-dist/swagger-ui.css",
  "api_docs/LICENSES.txt": "swagger-ui-dist/LICENSE",
};

/**
 * Packages with a Node-API addon. They cannot be bundled, so they stay in `node_modules`.
 * @type {readonly string[]}
 */
export const NATIVE_PACKAGES = [
  "@mongodb-js/zstd",
  "@node-rs/crc32",
  "@node-rs/xxhash",
  "lz4-napi",
  "snappy",
];

/**
 * Packages with a Node-API addon that a client library loads on demand. An application installs them if it needs them.
 * @type {readonly string[]}
 */
export const OPTIONAL_PEERS = ["lmdb"];

/**
 * Optional packages that bundled code can `require`, and that Takhin does not use. The executables contain a
 * placeholder for each (`tools/staging.ts`).
 * @type {readonly string[]}
 */
export const ABSENT_PACKAGES = ["pg-native"];

/**
 * Throws if the bundled program imports a package that the executables lack. The bundler accepts such an import
 * without a warning if it is inside a `try` block.
 *
 * @param {Readonly<Record<string, { imports: readonly { path: string, external?: boolean }[] }>>} outputs
 *   From esbuild's metafile.
 */
export function requireResolvable(outputs) {
  const staged = [...NATIVE_PACKAGES, ...ABSENT_PACKAGES];
  for (const [file, { imports }] of Object.entries(outputs)) {
    for (const { path, external } of imports) {
      if (!external || isBuiltin(path) || staged.includes(path)) continue;
      throw new Error(
        `${file} imports ${path}, which is not in the distributions. ` +
          "Add it to devDependencies in package.json, or to ABSENT_PACKAGES in npm/contents.js.",
      );
    }
  }
}

/** The module that looks up the commit when Takhin runs from source. The build replaces it. */
export const COMMIT_MODULE = "lib/commit.ts";

const FILE_REFERENCE = /new URL\(\s*"([^"]+)",\s*import\.meta\.url,?\s*\)/g;

const PACKAGE_REFERENCE = /import\.meta\.resolve\(\s*"([^"]+)",?\s*\)/g;

/** Other ways to find a file at run time. The bundler cannot follow them. */
const UNTRACKED_REFERENCE =
  /\bimport\.meta\.(?:url|dirname|filename|resolve)\b|(?<![\w.])import\((?!\s*"[^"]+"\s*[,)])/;

/**
 * Rewrites a module's references to workers and assets to their locations in `dist/`. Throws if the
 * module refers to a file that the distributions would not contain.
 *
 * @param {string} path The module's path in the repository, with forward slashes.
 * @param {string} source
 * @returns {string}
 */
export function relocateReferences(path, source) {
  const relocated = source
    .replace(FILE_REFERENCE, (_, specifier) => relocateFile(path, specifier))
    .replace(PACKAGE_REFERENCE, (reference, specifier) => {
      const file = Object.keys(PACKAGE_FILES).find((name) => PACKAGE_FILES[name] === specifier);
      return file === undefined ? reference : `new URL("./${file}", import.meta.url).href`;
    });
  const untracked = UNTRACKED_REFERENCE.exec(relocated.replace(FILE_REFERENCE, ""));
  if (untracked !== null) {
    throw new Error(
      `${path} uses ${untracked[0]} in a way that the build cannot follow. Import modules by a ` +
        'string literal, and locate workers and assets with new URL("./path", import.meta.url).',
    );
  }
  return relocated;
}

/**
 * @param {string} path
 * @param {string} specifier
 * @returns {string}
 */
function relocateFile(path, specifier) {
  const file = posix.join(posix.dirname(path), specifier);
  const worker = Object.keys(WORKERS).find((name) => WORKERS[name] === file);
  if (worker !== undefined) return `new URL("./${worker}.js", import.meta.url)`;
  const assets = Object.keys(ASSETS).find((name) => file.startsWith(ASSETS[name]));
  if (assets === undefined) {
    throw new Error(
      `${path} refers to ${file}, which is not in the distributions. ` +
        "Add it to WORKERS or ASSETS in npm/contents.js.",
    );
  }
  return `new URL("./${assets}/${file.slice(ASSETS[assets].length)}", import.meta.url)`;
}
