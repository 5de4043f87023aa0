/** The paths of this task's sources, and of its installations and data under `.cache/compat`. */
import { fileURLToPath } from "node:url";
import { joinPath } from "../../lib/fs/files.ts";
import { PROJECT } from "../support/processes/spawn.ts";

const here = fileURLToPath(new URL(".", import.meta.url));

const CACHE = joinPath(PROJECT, ".cache/compat");

/** Returns a path under tests/compat/. */
export const compatFile = (name: string) => joinPath(here, name);

/** Returns a path under the cache. */
export const cached = (name: string) => joinPath(CACHE, name);

/** The `plugin.path` with Debezium and Confluent's AvroConverter. */
export const CONNECT_PLUGIN_PATH = ["debezium-plugin", "avro-converter"].map(cached);

/** The Python interpreter of the virtual environment with the clients. */
export const PYTHON = cached("python/bin/python");

/** Returns a part's data directory, which is retained until the part runs again. */
export const dataDirectory = (name: string) => cached(`data/${name}`);

/** Creates an empty directory, replacing any existing one. */
export async function emptyDirectory(path: string): Promise<string> {
  await removeDirectory(path);
  await Deno.mkdir(path, { recursive: true });
  return path;
}

/** Removes a directory recursively, if it exists. */
export async function removeDirectory(path: string): Promise<void> {
  try {
    await Deno.remove(path, { recursive: true });
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** Returns the sorted paths of all files under a directory. */
export async function filesBelow(directory: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { name, isDirectory } of Deno.readDir(directory)) {
    const path = joinPath(directory, name);
    if (isDirectory) paths.push(...await filesBelow(path).catch(emptyIfNotFound));
    else paths.push(path);
  }
  return paths.sort();
}

/** A running broker may remove the directories of deleted partitions at any time. */
function emptyIfNotFound(error: unknown): string[] {
  if (error instanceof Deno.errors.NotFound) return [];
  throw error;
}

/** Copies a directory recursively. The target must not exist. */
export async function copyDirectory(from: string, to: string): Promise<void> {
  await Deno.mkdir(to, { recursive: true });
  for await (const { name, isDirectory } of Deno.readDir(from)) {
    const source = joinPath(from, name);
    const target = joinPath(to, name);
    if (isDirectory) await copyDirectory(source, target);
    else await Deno.copyFile(source, target);
  }
}
