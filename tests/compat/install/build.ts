/** Builds the directories of the cache. */
import { joinPath } from "../../../lib/fs/files.ts";
import { installJars } from "../../support/processes/kafka.ts";
import { mustDownload, mustRun } from "../../support/processes/run.ts";
import { cached, compatFile, emptyDirectory } from "../paths.ts";

/** Rebuilds a cache directory if any of its source files has changed. */
export async function buildIfChanged(
  name: string,
  sources: readonly string[],
  log: (line: string) => void,
  build: (directory: string) => Promise<void>,
): Promise<void> {
  const stamp = cached(`stamps/${name}`);
  const digest = await digestOf(sources);
  // There is no stamp before the first build.
  const found = await Deno.readTextFile(stamp).catch(() => "");
  if (found === digest) return;
  log(`installing ${name}`);
  await Deno.mkdir(cached("stamps"), { recursive: true });
  // Otherwise a failed build would pass as complete once its sources are reverted.
  await Deno.writeTextFile(stamp, "");
  await build(await emptyDirectory(cached(name)));
  await Deno.writeTextFile(stamp, digest);
}

async function digestOf(paths: readonly string[]): Promise<string> {
  const texts = await Promise.all(paths.map((path) => Deno.readTextFile(path)));
  const bytes = new TextEncoder().encode(texts.join("\0"));
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
}

/** Installs the jars of a POM file in this directory, and compiles `source` next to them. */
export function installJavaProgram(
  name: string,
  pom: string,
  source: string,
  log: (line: string) => void,
): Promise<void> {
  const path = compatFile(source);
  return buildIfChanged(name, [compatFile(`install/${pom}`), path], log, async (directory) => {
    await installJars(pom, directory);
    await mustRun(["javac", "-proc:none", "-d", directory, "-cp", `${directory}/*`, path]);
  });
}

/** Builds a virtual environment from a requirements file in this directory. */
export function installPython(
  name: string,
  file: string,
  log: (line: string) => void,
): Promise<void> {
  const requirements = compatFile(`install/${file}`);
  return buildIfChanged(name, [requirements], log, async (directory) => {
    await mustRun(["python3", "-m", "venv", directory]);
    const pip = [joinPath(directory, "bin/python"), "-m", "pip", "install", "--quiet"];
    await mustDownload([...pip, "--requirement", requirements]);
  });
}
