/** Runs the long commands of a release, whose output belongs in the log as it appears. */
import { PROJECT, spawn, type SpawnOptions } from "../../tests/support/processes/spawn.ts";

/** Runs a command, by default in the project's root. Throws if it fails. */
export async function execute(command: readonly string[], options?: SpawnOptions): Promise<void> {
  console.log(`+ ${command.join(" ")}`);
  const child = spawn(command, { cwd: PROJECT, stdout: "inherit", stderr: "inherit", ...options });
  const { success, code, signal } = await child.status;
  if (!success) throw new Error(`${command.join(" ")} exited with ${signal ?? code}`);
}
