/** Finds the installed package at run time, also from an application's bundle (ADR 49). */
import { existsSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

const here = () => dirname(fileURLToPath(import.meta.url));

/** Lists where Node.js searches for a package. `require.resolve` would make Bun download a missing one. */
function candidates(name, directory) {
  const parent = dirname(directory);
  const nearest = join(directory, "node_modules", name);
  return parent === directory ? [nearest] : [nearest, ...candidates(name, parent)];
}

function firstPackage(directories) {
  const found = directories.find((directory) =>
    ["flags.json", "embedded.js"].every((file) => existsSync(join(directory, "dist", file)))
  );
  // pnpm installs a package's dependencies next to the target of its link.
  return found === undefined ? null : realpathSync(found);
}

/** This code is in `npm/`, in `dist/sdk/` or in an application's bundle. */
function nearbyPackage() {
  return firstPackage([join(here(), ".."), join(here(), "../.."), ...candidates("takhin", here())]);
}

/** Returns the directory of the package, which contains the broker. */
export function packageDirectory() {
  const nodePaths = (process.env.NODE_PATH ?? "").split(delimiter).filter((path) => path !== "");
  const directory = nearbyPackage() ?? firstPackage([
    ...nodePaths.map((path) => resolve(path, "takhin")),
    ...candidates("takhin", process.cwd()),
  ]);
  if (directory !== null) return directory;
  throw new Error(
    `Cannot start a broker: the takhin package is not installed for ${here()}, and a bundle ` +
      "does not contain the broker. Run the bundle in a project that has the package, or set " +
      "NODE_PATH to that project's node_modules directory.",
  );
}

/** Loads a dependency of the package, in a way that bundlers do not follow. */
export function requireDependency(name) {
  const directory = nearbyPackage();
  if (directory === null) throw new Error(`Cannot load ${name}: takhin is not installed`);
  return createRequire(join(directory, "package.json"))(name);
}

/** Loads a package that the application installs, possibly as the only one next to its bundle. */
export function requirePeer(name) {
  return createRequire(import.meta.url)(name);
}
