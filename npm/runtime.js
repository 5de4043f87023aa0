/** Locates Deno and builds the command that runs the program on it. */
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { packageDirectory } from "./installation.js";

/** Deno's npm packages need glibc, which systems such as Alpine do not have. */
function isMusl() {
  const machine = process.arch === "arm64" ? "aarch64" : "x86_64";
  return existsSync(`/lib/ld-musl-${machine}.so.1`) &&
    process.report?.getReport().header.glibcVersionRuntime === undefined;
}

/**
 * Returns the executable from Deno's npm package for this platform. Falls back to `deno` on the
 * PATH.
 */
function denoPath(root) {
  if (isMusl()) return "deno";
  const { platform, arch } = process;
  const name = `@deno/${platform}-${arch}${platform === "linux" ? "-glibc" : ""}`;
  const loader = createRequire(join(root, "package.json"));
  try {
    const directory = dirname(loader.resolve(`${name}/package.json`));
    const path = join(directory, platform === "win32" ? "deno.exe" : "deno");
    if (existsSync(path)) return path;
  } catch (error) {
    if (error.code !== "MODULE_NOT_FOUND") throw error;
  }
  requireBindings(loader);
  return platform === "win32" ? "deno.exe" : "deno";
}

/** An installation without Deno usually lacks the bindings too, so another Deno would crash. */
function requireBindings(loader) {
  try {
    loader("@node-rs/crc32");
  } catch (cause) {
    throw new Error(
      "Cannot start the broker: Deno and the native libraries are not installed. " +
        "Reinstall takhin without --omit=optional or --no-optional.",
      { cause },
    );
  }
}

/** Returns the command and the environment that run a module in `dist/`. */
export function denoCommand(module, args = []) {
  const root = packageDirectory();
  const dist = join(root, "dist");
  const flags = JSON.parse(readFileSync(join(dist, "flags.json"), "utf8"));
  return {
    command: denoPath(root),
    args: ["run", ...flags, join(dist, module), ...args],
    env: { ...process.env, DENO_NO_UPDATE_CHECK: "1" },
  };
}

/** Passes the launcher's stop signals on to the child. The launcher then waits for it to exit. */
export function forwardSignals(launcher, child) {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    launcher.on(signal, () => {
      // On Windows, the console signals the child too, and `kill` would abort its shutdown.
      if (launcher.platform !== "win32") child.kill(signal);
    });
  }
}

/** Returns the error to report if spawning the command fails. */
export function startFailure(error) {
  if (error.code !== "ENOENT") return error;
  if (isMusl()) {
    return new Error(
      "Systems with musl, such as Alpine, are not supported, because Deno's npm package needs " +
        "glibc: use an image such as node:slim",
    );
  }
  const { platform, arch } = process;
  return new Error(
    `Deno not found for ${platform}-${arch}: the broker needs the optional dependencies, so ` +
      "reinstall without --omit=optional, or add deno to the PATH (https://deno.com)",
  );
}
