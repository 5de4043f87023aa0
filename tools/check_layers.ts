/**
 * `deno task check`: the rules of the architecture that a table can state.
 *
 * Imports point downwards only; what is for tests stays out of the product; each library is imported
 * in one place; what must stay pure takes clock, random and timers as parameters; a file stays readable
 * in one sitting.
 */

/** Folders from the bottom up, each with what it may import besides itself. */
const LAYERS: Record<string, readonly string[]> = {
  lib: ["deno.json"],
  protocol: ["lib"],
  config: ["lib"],
  quota: ["lib"],
  metrics: ["lib"],
  storage: ["lib", "protocol", "config"],
  peers: ["lib", "protocol"],
  security: ["lib", "protocol", "config", "peers"],
  raft: ["lib", "protocol", "config", "storage", "peers"],
  cluster: ["lib", "metrics", "protocol", "config", "storage", "peers", "security", "raft"],
  coordinator: ["lib", "protocol", "config", "storage", "raft", "cluster"],
  broker: [
    "lib",
    "protocol",
    "config",
    "quota",
    "metrics",
    "storage",
    "peers",
    "security",
    "raft",
    "cluster",
    "coordinator",
    "client",
  ],
  client: ["lib", "protocol", "peers", "security"],
  registry: ["lib", "protocol", "config", "client", "server/service_host.ts"],
  proxy: ["lib", "protocol", "config", "client", "registry", "server/service_host.ts"],
  console: ["lib", "protocol", "config", "client", "registry", "server/service_host.ts"],
  nodes: ["lib", "protocol", "config", "storage", "broker", "registry", "proxy", "console"],
  cli: [
    "lib",
    "protocol",
    "config",
    "quota",
    "metrics",
    "storage",
    "peers",
    "security",
    "raft",
    "cluster",
    "coordinator",
    "broker",
    "client",
    "registry",
    "proxy",
    "console",
    "nodes",
    "deno.json",
  ],
  tools: [
    "lib",
    "protocol",
    "config",
    "quota",
    "metrics",
    "storage",
    "peers",
    "security",
    "raft",
    "cluster",
    "coordinator",
    "broker",
    "client",
    "npm",
    "deno.json",
    "package.json",
  ],
  bench: [
    "lib",
    "protocol",
    "config",
    "quota",
    "metrics",
    "storage",
    "peers",
    "security",
    "raft",
    "cluster",
    "coordinator",
    "broker",
    "client",
    "registry",
    "nodes",
    "tests",
  ],
  tests: [
    "lib",
    "protocol",
    "config",
    "quota",
    "metrics",
    "storage",
    "peers",
    "security",
    "raft",
    "cluster",
    "coordinator",
    "broker",
    "client",
    "registry",
    "proxy",
    "console",
    "nodes",
    "cli",
    "tools",
    "mod.ts",
    "deno.json",
    "package.json",
  ],
  npm: ["lib", "mod.ts", "deno.json", "package.json"],
  "main.ts": ["lib", "cli"],
  "mod.ts": ["lib", "config", "broker", "nodes"],
};

/** Packages that only one file, or one folder, may import, so that each can be swapped there. */
const WRAPPED: Record<string, string> = {
  "@eslint-community/regexpp": "lib/text/bounded_regexp.ts",
  "@std/assert": "lib/testing/assert.ts",
  "@std/cli/parse-args": "lib/text/args.ts",
  "@std/yaml": "lib/text/yaml.ts",
  "@mongodb-js/zstd": "lib/compression/zstd.ts",
  "@node-rs/crc32": "lib/crypto/crc32c.ts",
  "@node-rs/xxhash": "lib/crypto/xxh3.ts",
  "axe-core": "tests/web/browser.ts",
  esbuild: "tools/web.ts",
  ajv: "services/registry/schemas/json/validation.ts",
  "ajv/dist/2020.js": "services/registry/schemas/json/validation.ts",
  "ajv-formats": "services/registry/schemas/json/validation.ts",
  "fast-check": "lib/testing/fast_check.ts",
  "hdr-histogram-js": "bench/histogram.ts",
  jose: "lib/crypto/jwt.ts",
  "node-forge": "lib/crypto/legacy_crypto.ts",
  "lz4-napi": "lib/compression/lz4.ts",
  pino: "lib/logging/log_output.ts",
  "playwright-core": "tests/web/browser.ts",
  re2js: "lib/text/re2.ts",
  react: "services/console/web/",
  "react-dom/client": "services/console/web/",
  snappy: "lib/compression/snappy.ts",
  uplot: "services/console/web/ui/plot.ts",
};

/** The console's page runs in a browser: of Takhin it has the types of the API, and nothing else. */
const PAGE = "services/console/web/";
const PAGE_TYPES = "services/console/api/";

/** Where clock, random and timers must be parameters. */
const PURE = [
  "protocol",
  "config",
  "quota",
  "metrics",
  "storage",
  "peers",
  "security",
  "raft",
  "cluster",
  "coordinator",
];
const IMPURE = /\b(Date\.now|Math\.random|performance\.now|setTimeout|setInterval|randomUUID)\b/;

const FILE_LINES_MAX = 400;

/** Layers that may use the `testing/` folders of others. */
const USES_TESTING = ["tests", "bench", "tools"];

/** Whether a file belongs to what is shipped. */
function isProduct(path: string, layer: string): boolean {
  return !USES_TESTING.includes(layer) && !path.endsWith("_test.ts") && !path.includes("/testing/");
}

const root = new URL("../", import.meta.url);
const problems: string[] = [];

async function* sources(folder: URL, prefix = ""): AsyncGenerator<string> {
  for await (const { name, isDirectory } of Deno.readDir(folder)) {
    if (name.startsWith(".") || name === "node_modules" || name === "testdata") continue;
    if (isDirectory) yield* sources(new URL(`${name}/`, folder), `${prefix}${name}/`);
    else if (/\.tsx?$/.test(name)) yield prefix + name;
  }
}

/** Whether a file is the one that has a package to itself, or in the folder that has it. */
function isWithin(path: string, wrapper: string): boolean {
  return wrapper.endsWith("/") ? path.startsWith(wrapper) : path === wrapper;
}

/** What the page imports besides types. */
function codeImportsOf(source: string): string[] {
  return importsOf(source.replace(/^import type [^;]*;$/gm, ""));
}

function checkPage(path: string, source: string): void {
  const folderOf = (specifier: string) => new URL(specifier, new URL(path, root)).href;
  const isOwn = (specifier: string, folder: string) =>
    folderOf(specifier).startsWith(root.href + folder);
  const code = new Set(codeImportsOf(source));
  for (const specifier of importsOf(source).filter((each) => each.startsWith("."))) {
    if (isOwn(specifier, PAGE)) continue;
    if (!code.has(specifier) && isOwn(specifier, PAGE_TYPES)) continue;
    problems.push(`${path}: imports ${specifier}: the page may have types of ${PAGE_TYPES} only`);
  }
}

/** The modules that a source names in imports and exports, static and dynamic. */
function importsOf(source: string): string[] {
  const pattern = /(?:\bfrom\s*|\bimport\s*\(\s*|^\s*import\s+)"([^"]+)"/gm;
  return [...source.matchAll(pattern)].map((match) => match[1]);
}

function checkImport(path: string, layer: string, specifier: string): void {
  const wrapper = WRAPPED[specifier];
  if (wrapper !== undefined && !isWithin(path, wrapper)) {
    problems.push(`${path}: imports ${specifier}, which only ${wrapper} may`);
  }
  if (!specifier.startsWith(".")) return;
  const target = new URL(specifier, new URL(path, root)).href.slice(root.href.length);
  if (isProduct(path, layer) && target.includes("/testing/")) {
    problems.push(`${path}: imports ${specifier}, which is for tests only`);
  }
  const targetLayer = target.includes("/") ? target.split("/")[0] : target;
  if (targetLayer === layer || LAYERS[layer].includes(targetLayer)) return;
  if (LAYERS[layer].includes(target)) return; // A single file is all that it may see of a layer.
  // Tests have a whole node beside them.
  if (
    !isProduct(path, layer) && LAYERS[layer].includes("server/service_host.ts") &&
    targetLayer === "broker"
  ) return;
  const assertions = path.endsWith("_test.ts") && targetLayer === "lib";
  if (!assertions) problems.push(`${path}: ${layer} must not import ${targetLayer} (${specifier})`);
}

for await (const path of sources(root)) {
  const layer = path.includes("/") ? path.split("/")[0] : path;
  if (LAYERS[layer] === undefined) {
    problems.push(`${path}: ${layer} is not in the table of layers`);
    continue;
  }
  const source = await Deno.readTextFile(new URL(path, root));
  for (const specifier of importsOf(source)) checkImport(path, layer, specifier);
  if (path.startsWith(PAGE)) checkPage(path, source);
  const lines = source.split("\n");
  const count = lines.length - 1; // The last one ends as well.
  if (count > FILE_LINES_MAX && !path.includes("/generated/")) {
    problems.push(`${path}: ${count} lines, of at most ${FILE_LINES_MAX}`);
  }
  if (!PURE.includes(layer) || path.endsWith("_test.ts")) continue;
  lines.forEach((line, i) => {
    const comment = /^\s*(\*|\/\/|\/\*)/.test(line);
    if (!comment && IMPURE.test(line)) {
      problems.push(`${path}:${i + 1}: ${IMPURE.exec(line)![1]} in a pure layer; pass it in`);
    }
  });
}

for (const problem of problems.sort()) console.error(problem);
if (problems.length > 0) Deno.exit(1);
console.log("layers: in order");
