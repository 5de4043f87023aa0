import { joinPath } from "../lib/fs/files.ts";
import packageJson from "../package.json" with { type: "json" };
import { mustDownload, mustRun } from "../tests/support/processes/run.ts";
import { PROJECT } from "../tests/support/processes/spawn.ts";
import { install } from "../tools/staging.ts";

/** Builds the npm package in `directory`, because applications run that and not the sources. */
export async function installPackage(directory: string): Promise<void> {
  const { dependencies, devDependencies, peerDependencies } = packageJson;
  const lmdb = peerDependencies.lmdb.replace(/^\^/, "");
  const modules = await install(`${directory}/`, { ...dependencies, ...devDependencies, lmdb });
  const output = [`--modules=${modules}`, `--output=${modules}takhin/dist`];
  await mustRun([Deno.execPath(), "run", "--allow-all", "npm/build.js", ...output]);
  await Deno.copyFile(joinPath(PROJECT, "package.json"), `${modules}takhin/package.json`);
}

/** Returns the directory of an application that has other npm packages, and finds Takhin's in its parent. */
export async function installWithPeers(
  directory: string,
  packages: readonly string[],
): Promise<string> {
  await installPackage(directory);
  const cwd = joinPath(directory, "application");
  await Deno.mkdir(cwd);
  await Deno.writeTextFile(joinPath(cwd, "package.json"), '{"type":"module"}');
  await mustDownload(["npm", "install", "--no-audit", "--prefer-offline", ...packages], { cwd });
  return cwd;
}
