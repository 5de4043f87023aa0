/** Installs a program that tests need into a directory of `.cache/`, even from parallel tests. */
import { existsSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const CACHE = fileURLToPath(new URL("../../../.cache/", import.meta.url));

/** Written last, so that an interrupted installation is repeated. */
const MARKER = "installed";

export function isOnPath(program: string): boolean {
  const directories = (Deno.env.get("PATH") ?? "").split(delimiter);
  return directories.some((directory) => existsSync(join(directory, program)));
}

export function isInstalled(directory: string): boolean {
  return existsSync(join(directory, MARKER));
}

/** `install` must create the directory. */
export async function installOnce(directory: string, install: () => Promise<void>): Promise<void> {
  if (isInstalled(directory)) return;
  await Deno.mkdir(dirname(directory), { recursive: true });
  using lock = await Deno.open(`${directory}.lock`, { write: true, create: true });
  await lock.lock(true);
  if (isInstalled(directory)) return;
  if (existsSync(directory)) await Deno.remove(directory, { recursive: true });
  await install();
  await Deno.writeTextFile(join(directory, MARKER), "");
}
