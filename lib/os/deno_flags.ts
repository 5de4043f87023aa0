/** The Deno flags with which this program starts other processes of itself. */
import project from "../../deno.json" with { type: "json" };
import { parsePlainJson } from "../text/plain_json.ts";

/** The Deno flags of `deno task takhin`. */
const TASK_FLAGS = project.tasks.takhin.split(" ").filter((part) => part.startsWith("--"));

/** Reads the flags stored next to a bundled module (`npm/build.js`), or falls back to the task's flags. */
export function denoFlags(module: string | URL): string[] {
  try {
    return parsePlainJson(Deno.readTextFileSync(new URL("flags.json", module)));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    return TASK_FLAGS;
  }
}
