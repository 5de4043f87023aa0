/** Finds the plugins in `takhin.connect.plugin.dirs`. It reads only manifests, and runs no plugin code. */
import { readdir, readFile, stat } from "node:fs/promises";
import { isAbsolute, join, resolve } from "node:path";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";

const MANIFEST_FILE = "plugin.json";
const BUNDLE_FILE = "plugin.js";
const MANIFEST_BYTES_MAX = 64 * 1024;
const BUNDLE_BYTES_MAX = 32 * 1024 * 1024;

const TYPES = ["source", "sink", "transform"] as const;
const NAME = /^[A-Za-z][\w.-]{0,199}$/;
const VERSION = /^[\w.+-]{1,64}$/;
const HOST = /^(\*|((\*\.)?[\w-]+(\.[\w-]+)*|\[[\da-fA-F:.]+\])(:\d{1,5})?)$/;
const VARIABLE = /^[A-Za-z_]\w*$/;

export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly type: (typeof TYPES)[number];
  readonly hosts: readonly string[];
  readonly directories: { readonly read: readonly string[]; readonly write: readonly string[] };
  readonly variables: readonly string[];
}

export interface InstalledPlugin extends Manifest {
  readonly bundlePath: string;
}

/** `name` is that of the manifest if it can be read, and otherwise that of the directory. */
export interface PluginProblem {
  readonly name: string;
  readonly message: string;
}

function readObject(value: unknown, subject: string, fields: readonly string[]) {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new Error(`${subject} must be an object with the fields ${fields.join(", ")}`);
  }
  const unknown = Object.keys(value).find((name) => !fields.includes(name));
  if (unknown !== undefined) {
    throw new Error(`${subject} has the unknown field "${unknown}"; use ${fields.join(", ")}`);
  }
  return value as Readonly<Record<string, unknown>>;
}

type Rule = readonly [isValid: (text: string) => boolean, expected: string];

function readString(value: unknown, field: string, [isValid, expected]: Rule): string {
  if (typeof value === "string" && isValid(value)) return value;
  throw new Error(`"${field}" has ${JSON.stringify(value) ?? "no value"}; expected ${expected}`);
}

function readList(value: unknown, field: string, rule: Rule): string[] {
  if (value === undefined) return [];
  if (!Array.isArray(value)) throw new Error(`"${field}" must be an array`);
  return value.map((item) => readString(item, field, rule));
}

const matching = (pattern: RegExp, expected: string): Rule => [(t) => pattern.test(t), expected];

const isHost = (text: string) => HOST.test(text) && URL.canParse(`http://${text}`);

function parseManifest(json: unknown): Manifest {
  const fields = ["name", "version", "type", "hosts", "directories", "variables"];
  const manifest = readObject(json, MANIFEST_FILE, fields);
  const { read, write } = readObject(manifest.directories ?? {}, '"directories"', [
    "read",
    "write",
  ]);
  const path: Rule = [isAbsolute, "an absolute path"];
  const type: Rule = [(text) => TYPES.some((type) => type === text), "source, sink or transform"];
  return {
    name: readString(manifest.name, "name", matching(NAME, 'a name such as "my-sink"')),
    version: readString(manifest.version, "version", matching(VERSION, 'a string such as "1.0.0"')),
    type: readString(manifest.type, "type", type) as Manifest["type"],
    hosts: readList(manifest.hosts, "hosts", [isHost, 'HOST, HOST:PORT or "*"']),
    directories: {
      read: readList(read, "directories.read", path),
      write: readList(write, "directories.write", path),
    },
    variables: readList(manifest.variables, "variables", matching(VARIABLE, "a variable's name")),
  };
}

async function checkFile(path: string, bytesMax: number): Promise<void> {
  const file = await stat(path);
  if (!file.isFile()) throw new Error(`${path} is not a regular file`);
  if (file.size > bytesMax) throw new Error(`${path} is larger than ${bytesMax} bytes`);
}

async function readPlugin(parent: string, name: string): Promise<InstalledPlugin | PluginProblem> {
  const directory = join(parent, name);
  try {
    if (!(await stat(directory)).isDirectory()) {
      throw new Error(`move it to a subdirectory that has ${MANIFEST_FILE} and ${BUNDLE_FILE}`);
    }
    await checkFile(join(directory, MANIFEST_FILE), MANIFEST_BYTES_MAX);
    const json = parsePlainJson(await readFile(join(directory, MANIFEST_FILE), "utf8"));
    if (typeof json?.name === "string") name = json.name;
    const plugin = { ...parseManifest(json), bundlePath: join(directory, BUNDLE_FILE) };
    await checkFile(plugin.bundlePath, BUNDLE_BYTES_MAX);
    return plugin;
  } catch (error) {
    const prefix = error instanceof SyntaxError ? `${MANIFEST_FILE} is not valid JSON: ` : "";
    return { name, message: `invalid plugin ${directory}: ${prefix}${(error as Error).message}` };
  }
}

export interface Discovery {
  readonly plugins: readonly InstalledPlugin[];
  readonly problems: readonly PluginProblem[];
}

/** Each subdirectory is a plugin. If two have the same name, the first one is used. */
export async function discoverPlugins(directories: readonly string[]): Promise<Discovery> {
  const plugins = new Map<string, InstalledPlugin>();
  const problems: PluginProblem[] = [];
  for (const directory of new Set(directories.map((path) => resolve(path)))) {
    const names = await readdir(directory).catch((error: Error) => {
      const message = `failed to list the plugin directory ${directory}: ${error.message}`;
      problems.push({ name: directory, message });
      return [];
    });
    // Kubernetes volumes have hidden entries such as `..data`.
    for (const name of names.filter((name) => !name.startsWith(".")).sort()) {
      const found = await readPlugin(directory, name);
      const first = plugins.get(found.name);
      if ("message" in found) problems.push(found);
      else if (first === undefined) plugins.set(found.name, found);
      else {
        const message = `${found.bundlePath} is ignored, because ${first.bundlePath} is also ` +
          `named "${found.name}"; remove one of them`;
        problems.push({ name: found.name, message });
      }
    }
  }
  return { plugins: [...plugins.values()], problems };
}

/** Returns the names of the environment variables that a worker process needs for its plugins. */
export async function pluginVariables(directories: readonly string[]): Promise<string[]> {
  const { plugins } = await discoverPlugins(directories);
  return [...new Set(plugins.flatMap(({ variables }) => variables))];
}
