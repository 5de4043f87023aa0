/** Runs several CLI commands, given as a JSON array of argument lists, in one process to save startup time. */
import { main } from "../../../cli/mod.ts";

for (const args of JSON.parse(Deno.args[0]) as string[][]) {
  const code = await main(args);
  if (code !== 0) throw new Error(`takhin ${args.join(" ")} exited with code ${code}`);
}
