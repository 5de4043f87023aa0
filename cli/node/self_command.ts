/**
 * Builds the command line that launches this program again, whether it runs from source, a bundle
 * or an executable.
 */
import project from "../../deno.json" with { type: "json" };

/** The Deno flags of `deno task takhin`. */
const TASK_FLAGS = project.tasks.takhin.split(" ").filter((part) => part.startsWith("--"));

/** Reads the flags stored next to a bundle (`npm/build.js`), or falls back to the task's flags. */
function denoFlags(): string[] {
  try {
    return JSON.parse(Deno.readTextFileSync(new URL("flags.json", Deno.mainModule)));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    return TASK_FLAGS;
  }
}

/** Returns the executable and its arguments. The caller appends a command and its options. */
export function selfCommand(): string[] {
  if (Deno.build.standalone) return [Deno.execPath()];
  return [Deno.execPath(), "run", ...denoFlags(), Deno.mainModule];
}
