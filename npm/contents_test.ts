import { posix } from "node:path";
import project from "../deno.json" with { type: "json" };
import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import packageJson from "../package.json" with { type: "json" };
import {
  ASSETS,
  CLIENT_LIBRARIES,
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

const read = (path: string) => Deno.readTextFileSync(new URL(`../${path}`, import.meta.url));

const IMPORT = /(?:\bfrom\s+|\bimport\s*\(\s*|^import\s+)"([^"\s]+)"/gm;

/** The modules that the entry points reach, by path, and the packages that they import. */
function shippedSources(): { modules: Map<string, string>; packages: Set<string> } {
  const paths = new Set([
    ...Object.values({ ...PROGRAM, ...LIBRARY, ...WORKERS }),
    ...Object.values(CLIENT_LIBRARIES).map((directory) => `${directory}mod.ts`),
  ]);
  const modules = new Map<string, string>();
  const packages = new Set<string>();
  for (const path of paths) {
    if (path === COMMIT_MODULE) continue;
    const source = read(path);
    modules.set(path, source);
    for (const [, specifier] of source.matchAll(IMPORT)) {
      if (!specifier.startsWith(".")) packages.add(specifier);
      else if (specifier.endsWith(".ts")) paths.add(posix.join(posix.dirname(path), specifier));
    }
  }
  return { modules, packages };
}

interface LockedPackage {
  readonly dependencies?: readonly string[];
  readonly optionalDependencies?: readonly string[];
  readonly os?: readonly string[];
  /** Whether the package has an install script, which usually builds or downloads an addon. */
  readonly scripts?: boolean;
}

const LOCKED: Readonly<Record<string, LockedPackage>> = JSON.parse(read("deno.lock")).npm;

/** Whether a package (`name` or `name@version`) or one of its dependencies is platform-specific. */
function hasNativeCode(name: string, visited = new Set<string>()): boolean {
  if (visited.has(name)) return false;
  visited.add(name);
  return Object.entries(LOCKED)
    .filter(([id]) => id === name || id.startsWith(`${name}@`) || id.startsWith(`${name}_`))
    .some(([, { os, scripts, dependencies = [], optionalDependencies = [] }]) =>
      os !== undefined || scripts === true ||
      [...dependencies, ...optionalDependencies].some((each) => hasNativeCode(each, visited))
    );
}

Deno.test("contents: the list has exactly the workers and assets that the source refers to", () => {
  const referenced = new Set<string>();
  for (const [path, source] of shippedSources().modules) {
    const relocated = relocateReferences(path, source);
    for (const [, name] of relocated.matchAll(/new URL\("\.\/(\w+)[^"]*", import\.meta\.url\)/g)) {
      referenced.add(name);
    }
  }
  assertEquals(referenced, new Set([...Object.keys(WORKERS), ...Object.keys(ASSETS)]));
});

Deno.test("contents: the list has exactly the imported packages with native code", () => {
  const imports: Readonly<Record<string, string>> = project.imports;
  const native = [...shippedSources().packages].filter((specifier) => {
    const id = /^npm:(@?[^@]+@[^/]+)/.exec(imports[specifier] ?? specifier)?.[1];
    return id !== undefined && hasNativeCode(id);
  });
  assertEquals(new Set(native), new Set([...NATIVE_PACKAGES, ...OPTIONAL_PEERS]));
});

Deno.test("contents: the npm package depends on the native packages, at the locked versions", () => {
  const imports: Readonly<Record<string, string>> = project.imports;
  assertEquals(
    new Set(Object.entries(packageJson.dependencies).map((entry) => `npm:${entry.join("@")}`)),
    new Set(NATIVE_PACKAGES.map((name) => imports[name])),
  );
});

Deno.test("contents: the npm package's peers are optional, from the locked versions on", () => {
  const imports: Readonly<Record<string, string>> = project.imports;
  const each = (valueOf: (name: string) => unknown) =>
    Object.fromEntries(OPTIONAL_PEERS.map((name) => [name, valueOf(name)]));
  assertEquals<object>(packageJson.peerDependenciesMeta, each(() => ({ optional: true })));
  assertEquals<object>(
    packageJson.peerDependencies,
    each((name) => imports[name].replace(`npm:${name}@`, "^")),
  );
});

Deno.test("contents: the npm package exports each client library with its types", () => {
  const { ".": _, "./package.json": __, ...libraries } = packageJson.exports;
  const expected = Object.entries(CLIENT_LIBRARIES).map(([name, directory]) => [
    `./${name}`,
    {
      require: { types: `./dist/${directory}api.d.cts`, default: `./dist/sdk/${name}.cjs` },
      types: `./dist/${directory}api.d.ts`,
      default: `./dist/sdk/${name}.js`,
    },
  ]);
  assertEquals(libraries, Object.fromEntries(expected));
  assertEquals<object>(
    packageJson.typesVersions["*"],
    Object.fromEntries(
      Object.entries(libraries).map(([path, it]) => [path.slice(2), [it.require.types]]),
    ),
  );
});

Deno.test("relocateReferences() points workers and assets to their locations in dist/", () => {
  const source = `a(new URL(\n  "./worker.ts",\n  import.meta.url,\n));
    b(new URL("../assets/icon.svg", import.meta.url));`;
  assertEquals(
    relocateReferences("services/console/search/new.ts", source),
    `a(new URL("./search.js", import.meta.url));
    b(new URL("./assets/icon.svg", import.meta.url));`,
  );
});

Deno.test("relocateReferences() rejects a worker or an asset that is not listed", () => {
  for (const file of ["worker.ts", "templates/"]) {
    assertThrows(
      () => relocateReferences("proxy/new.ts", `new URL("./${file}", import.meta.url)`),
      Error,
      `proxy/new.ts refers to proxy/${file}, which is not in the distributions`,
    );
  }
});

Deno.test("relocateReferences() rejects references that the build cannot follow", () => {
  const sources = [
    'new Worker(import.meta.resolve("./worker.ts"))',
    'import.meta.resolve("swagger-ui-dist/index.html")',
    "new URL(name, import.meta.url)",
    "Deno.readFile(`${import.meta.dirname}/data.json`)",
    "await import(`./${name}.ts`)",
    'await import("./" + name)',
  ];
  for (const source of sources) {
    assertThrows(() => relocateReferences("proxy/new.ts", source), Error, "cannot follow");
  }
});

Deno.test("requireResolvable() rejects an import of a package that the executables lack", () => {
  const importing = (...paths: string[]) => ({
    "a.js": { imports: [{ path: "b.js" }, ...paths.map((path) => ({ path, external: true }))] },
  });
  requireResolvable(importing("node:fs", "util/types", "snappy", "pg-native"));
  for (const name of ["bufferutil", "lmdb", "./data.json"]) {
    assertThrows(() => requireResolvable(importing(name)), Error, `a.js imports ${name}, which`);
  }
});

Deno.test("contents: the list has exactly the package files that the source refers to", () => {
  const source = [...shippedSources().modules.values()].join("\n");
  const referenced = [...source.matchAll(/import\.meta\.resolve\(\s*"([^"]+)"/g)];
  assertEquals(new Set(referenced.map(([, it]) => it)), new Set(Object.values(PACKAGE_FILES)));
});

Deno.test("lock files: only known packages have install scripts, and no registry is named", () => {
  const { packages }: { packages: Record<string, { hasInstallScript?: boolean }> } = JSON.parse(
    read("package-lock.json"),
  );
  assertEquals(
    Object.keys(packages).filter((path) => packages[path].hasInstallScript),
    ["node_modules/esbuild"],
  );
  assertEquals(
    Object.keys(LOCKED).filter((id) => LOCKED[id].scripts).map((id) => id.replace(/\b@.*/, "")),
    ["esbuild", "lmdb", "msgpackr-extract"],
  );
  for (
    const file of [
      "deno.lock",
      "package-lock.json",
      "tests/compat/toolchains/tools/package-lock.json",
      "tests/guest/testcontainers/package-lock.json",
      "tests/support/emulators/azurite/package-lock.json",
      "tools/docs/site/project/package-lock.json",
    ]
  ) {
    assertEquals(read(file).match(/"(?:resolved|tarball)":.*/g), null, file);
  }
});

Deno.test("deno.json denies every install script, so that the first run prints no warning", () => {
  assertEquals(
    JSON.parse(read("deno.json")).allowScripts?.deny,
    Object.keys(LOCKED).filter((id) => LOCKED[id].scripts).map((id) =>
      `npm:${id.replace(/\b@.*/, "")}`
    ),
  );
});

Deno.test("the documented alias does not print Deno's command line", () => {
  for (const page of ["README.md", "README.zh-CN.md", "docs/start/install.md"]) {
    assertEquals(/^alias takhin=.* task (.*)'$/m.exec(read(page))?.[1], "-q takhin", page);
  }
});

Deno.test("the program and every worker install the operation ID guard", () => {
  const entries = Object.values({ ...PROGRAM, ...WORKERS });
  assertEquals(entries.filter((path) => !/^guardOpIds\(\);$/m.test(read(path))), []);
});
