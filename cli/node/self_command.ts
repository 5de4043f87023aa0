/** The command line that runs this program once more, whichever of its forms is running. */
import project from "../../deno.json" with { type: "json" };

/** What `deno task takhin` gives Deno, before the module. */
const TASK_FLAGS = project.tasks.takhin.split(" ").filter((part) => part.startsWith("--"));

/** The flags that a bundled program has beside it (`npm/build.js`); the task's where it has none. */
function denoFlags(): string[] {
  try {
    return JSON.parse(Deno.readTextFileSync(new URL("flags.json", Deno.mainModule)));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    return TASK_FLAGS;
  }
}

/** Program and arguments; a command of it and its options follow. */
export function ownProgram(): string[] {
  if (Deno.build.standalone) return [Deno.execPath()];
  return [Deno.execPath(), "run", ...denoFlags(), Deno.mainModule];
}
