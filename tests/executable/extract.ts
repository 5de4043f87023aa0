/**
 * Runs the payload of a compiled executable without `denort`: its files are extracted into a directory,
 * and `deno` runs them with the permissions and V8 flags that the payload records.
 */
import { dirname, join } from "node:path";
import type { Payload } from "../../tools/executable_payload.ts";

/** The permissions that the payload grants without restriction, as flags of `deno run`. */
export function permissionFlags({ metadata }: Payload): string[] {
  return Object.entries(metadata.permissions)
    .filter(([name, list]) => name.startsWith("allow_") && Array.isArray(list) && list.length === 0)
    .map(([name]) => `--${name.replace("_", "-")}`);
}

const quote = (word: string) => `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Extracts the payload into an empty directory. Returns the path of a script that replaces the
 * executable. No parent directory may have a `node_modules` directory, which could hide a missing package.
 */
export async function extractPayload(payload: Payload, directory: string): Promise<string> {
  await requireNoModulesAbove(directory);
  const root = join(directory, "files");
  for (const [name, { bytes }] of payload.files) {
    const path = join(root, name);
    await Deno.mkdir(dirname(path), { recursive: true });
    await Deno.writeFile(path, bytes);
  }
  const [launcher, preload] = ["takhin", "standalone.js"].map((name) => join(directory, name));
  // With these values, `start --nodes` starts its nodes the way that it does in an executable.
  await Deno.writeTextFile(
    preload,
    `Object.defineProperty(Deno, "build", { value: { ...Deno.build, standalone: true } });
Deno.execPath = () => ${JSON.stringify(launcher)};
`,
  );
  const { v8_flags: [_programName, ...v8Flags], entrypoint_key: entryPoint } = payload.metadata;
  const command = [
    ...[Deno.execPath(), "run", "--no-config", "--node-modules-dir=manual"],
    ...["--cached-only", "--no-remote", "--no-code-cache"],
    // An executable loads a dynamically imported module only when the import runs.
    "--unstable-lazy-dynamic-imports",
    ...payload.metadata.unstable_config.features.map((feature) => `--unstable-${feature}`),
    ...[`--preload=${preload}`, `--v8-flags=${v8Flags.join(",")}`, ...permissionFlags(payload)],
    join(root, entryPoint),
  ];
  const script = `#!/bin/sh
export DENO_DIR=${quote(join(directory, "empty-cache"))} DENO_NO_UPDATE_CHECK=1
exec ${command.map(quote).join(" ")} "$@"
`;
  await Deno.writeTextFile(launcher, script, { mode: 0o755 });
  return launcher;
}

async function requireNoModulesAbove(directory: string): Promise<void> {
  const modules = join(directory, "node_modules");
  try {
    await Deno.stat(modules);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    if (dirname(directory) !== directory) await requireNoModulesAbove(dirname(directory));
    return;
  }
  throw new Error(`${modules} could hide a missing package; remove it, or set TMPDIR elsewhere`);
}
