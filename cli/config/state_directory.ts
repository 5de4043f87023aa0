/** The directory in which a node keeps the state that must not be on its data disk. */
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { isContainer } from "../container/image.ts";

/**
 * Follows the XDG Base Directory Specification. Returns undefined in the container image, whose
 * mounts are set up before it starts, and whose files do not outlive it.
 */
export function stateDirectory(): string | undefined {
  if (Deno.build.os !== "linux" || isContainer(Deno.env.toObject())) return undefined;
  const xdg = Deno.env.get("XDG_STATE_HOME") ?? "";
  if (isAbsolute(xdg)) return join(xdg, "takhin");
  const home = Deno.env.get("HOME") || homedir();
  return isAbsolute(home ?? "") ? join(home, ".local/state/takhin") : undefined;
}
