/** The Deno flags with which this program starts other processes of itself. */
import project from "../../deno.json" with { type: "json" };

/** The Deno flags of `deno task takhin`. */
const TASK_FLAGS = project.tasks.takhin.split(" ").filter((part) => part.startsWith("--"));

/** Reads the flags stored next to a bundled module (`npm/build.js`), or falls back to the task's flags. */
export function denoFlags(module: string | URL): string[] {
  try {
    return JSON.parse(Deno.readTextFileSync(new URL("flags.json", module)));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    return TASK_FLAGS;
  }
}
