/** Builds the npm package once for all parts. */
import packageJson from "../../package.json" with { type: "json" };
import { joinPath } from "../../lib/fs/files.ts";
import { mustDownload, mustRun } from "../support/processes/run.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { dataDirectory, emptyDirectory } from "./paths.ts";

let tarball: Promise<string> | undefined;

/** Packs a clone, so that the build's dependencies and output stay out of the working tree. */
async function pack(): Promise<string> {
  const cwd = await emptyDirectory(dataDirectory("packed-package"));
  await mustRun(["git", "clone", "--quiet", "--shared", PROJECT, cwd]);
  await mustDownload(["npm", "ci", "--ignore-scripts", "--no-audit", "--prefer-offline"], { cwd });
  await mustRun(["npm", "pack"], { cwd });
  return joinPath(cwd, `${packageJson.name}-${packageJson.version}.tgz`);
}

/** Returns the path of the output of `npm pack` for the last commit. */
export function packedPackage(): Promise<string> {
  return tarball ??= pack();
}
