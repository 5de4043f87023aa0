/** Stages the files for both single-file distributions: the bundle and the compiled executable. */
import { fileURLToPath } from "node:url";
import { ABSENT_PACKAGES, NATIVE_PACKAGES } from "../npm/contents.js";
import { collectLicenses, denoLicense, LICENSE_SEPARATOR, LICENSES_FILE } from "../npm/licenses.js";
import packageJson from "../package.json" with { type: "json" };
import { requireBinaryFor, type Target } from "./targets.ts";

export const ROOT = fileURLToPath(new URL("../", import.meta.url));

/** Spawns a command that inherits stderr. */
export function start(
  command: string,
  args: readonly string[],
  directory: string,
  stdout: "null" | "piped" | "inherit",
) {
  return new Deno.Command(command, { args: [...args], cwd: directory, stdin: "null", stdout })
    .spawn();
}

/** Runs a command and waits for it to exit. Throws if it fails. */
async function run(command: string, args: readonly string[], directory = ROOT): Promise<void> {
  const { code } = await start(command, args, directory, "null").status;
  if (code !== 0) throw new Error(`${command} ${args[0]} failed with exit code ${code}`);
}

/**
 * Returns `deno.lock` for a project that has only these dependencies. If Deno has to remove the others
 * itself, it resolves every package again and ignores the locked versions and checksums.
 */
async function lockFileFor(dependencies: Readonly<Record<string, string>>): Promise<string> {
  const { version, specifiers, npm } = JSON.parse(await Deno.readTextFile(`${ROOT}deno.lock`));
  const required = Object.entries(dependencies).map(([name, version]) => `npm:${name}@${version}`);
  const missing = required.find((specifier) => !(specifier in specifiers));
  if (missing !== undefined) {
    throw new Error(`${missing} is not in deno.lock; run \`deno install\``);
  }
  return JSON.stringify({
    version,
    specifiers: Object.fromEntries(required.map((specifier) => [specifier, specifiers[specifier]])),
    npm,
    workspace: { packageJson: { dependencies: required, overrides: packageJson.overrides } },
  });
}

/**
 * Installs packages into a directory, at the versions and checksums in `deno.lock`. Returns its
 * `node_modules` directory.
 */
export async function install(
  directory: string,
  dependencies: Readonly<Record<string, string>>,
  flags: readonly string[] = [],
): Promise<string> {
  await Deno.mkdir(directory, { recursive: true });
  await Deno.writeTextFile(
    `${directory}package.json`,
    JSON.stringify({ dependencies, overrides: packageJson.overrides }),
  );
  await Deno.writeTextFile(`${directory}deno.lock`, await lockFileFor(dependencies));
  const args = ["install", "--frozen", "--node-modules-dir=auto", "--quiet", ...flags];
  await run(Deno.execPath(), args, directory);
  return `${directory}node_modules/`;
}

interface Manifest {
  /** The entry point. In a binding package, this is the addon. */
  readonly main: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

async function readManifest(directory: string): Promise<Manifest> {
  return JSON.parse(await Deno.readTextFile(`${directory}/package.json`));
}

/** Copies a package without symbolic links. */
async function copyPackage(from: string, to: string): Promise<void> {
  await Deno.mkdir(to, { recursive: true });
  await run("cp", ["-RL", `${from}/.`, to]);
}

/**
 * Bindings that a package tries to load in addition to the one for its platform. If they were missing,
 * `require` would look for them in the parent directories. For a compiled executable, that is the shared
 * temporary directory, where any local user can create a package.
 */
const FALLBACK_SUFFIXES = ["-darwin-universal", "-wasm32-wasi"];

/** Creates a package that fails to load, which ends the search for that name. */
async function writePlaceholder(modules: string, name: string): Promise<void> {
  await Deno.mkdir(modules + name);
  await Deno.writeTextFile(`${modules}${name}/package.json`, JSON.stringify({ name }));
  const message = JSON.stringify(`Cannot find module '${name}'`);
  await Deno.writeTextFile(`${modules}${name}/index.js`, `throw new Error(${message});\n`);
}

/** Copies the native packages into `destination`, each with its binding for the target. */
async function stageNative(work: string, destination: string, target: Target): Promise<void> {
  const { os, cpu } = target;
  const modules = await install(work, packageJson.dependencies, [`--os=${os}`, `--arch=${cpu}`]);
  // Deno is built for glibc on Linux, so the musl bindings would not load.
  const suffix = os === "linux" ? `-${os}-${cpu}-gnu` : `-${os}-${cpu}`;
  for (const name of NATIVE_PACKAGES) {
    const { dependencies = {}, optionalDependencies = {} } = await readManifest(modules + name);
    if (Object.keys(dependencies).length > 0) {
      throw new Error(`${name} has dependencies, which tools/staging.ts does not copy`);
    }
    const binding = Object.keys(optionalDependencies).find((each) => each.endsWith(suffix));
    if (binding === undefined) throw new Error(`${name} has no binding for ${target.name}`);
    await copyPackage(modules + name, destination + name);
    await copyPackage(`${modules}.deno/node_modules/${binding}`, destination + binding);
    const addon = `${binding}/${(await readManifest(destination + binding)).main}`;
    requireBinaryFor(target, await Deno.readFile(destination + addon), addon);
    for (const fallback of FALLBACK_SUFFIXES) {
      await writePlaceholder(destination, binding.slice(0, -suffix.length) + fallback);
    }
  }
}

/** Bundles the program, its workers and its assets into `destination`. */
export async function stageProgram(
  work: string,
  destination: string,
  commit?: string,
): Promise<void> {
  const modules = await install(work, packageJson.devDependencies);
  const options = [`--modules=${modules}`, `--output=${destination}`, "--program-only"];
  if (commit !== undefined) options.push(`--commit=${commit}`);
  await run(Deno.execPath(), ["run", "--allow-all", "npm/build.js", ...options]);
}

/** Adds what the executables contain but the npm package does not. A binding is built from its package's source. */
async function appendLicenses(directory: string): Promise<void> {
  const native = collectLicenses(NATIVE_PACKAGES.map((name) => `${directory}node_modules/${name}`));
  const text = ["", native, denoLicense(Deno.version.deno)].join(LICENSE_SEPARATOR);
  await Deno.writeTextFile(`${directory}dist/${LICENSES_FILE}`, text, { append: true });
}

/**
 * Collects everything that `npm/contents.js` lists for a target in a directory below `temporary`, in the
 * layout that it has at run time. Returns that directory. `commit` overrides the commit of the source.
 */
export async function stage(temporary: string, target: Target, commit?: string): Promise<string> {
  const directory = `${temporary}/files/`;
  await stageNative(`${temporary}/native/`, `${directory}node_modules/`, target);
  for (const name of ABSENT_PACKAGES) await writePlaceholder(`${directory}node_modules/`, name);
  await stageProgram(`${temporary}/build/`, `${directory}dist`, commit);
  await Deno.copyFile(`${ROOT}LICENSE`, `${directory}LICENSE`);
  await appendLicenses(directory);
  // Without this file, module resolution would use a package.json from a parent directory. For a compiled
  // executable, that is the shared temporary directory.
  await Deno.writeTextFile(`${directory}package.json`, JSON.stringify({ type: "module" }));
  return directory;
}
