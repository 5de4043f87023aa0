/** The program. */
import { addonProblem, runtimeProblem } from "./lib/os/runtime.ts";

function exitWith(problem: string): never {
  console.error(`takhin: ${problem}`);
  Deno.exit(2); // As for whatever else keeps a node from starting.
}

const problem = runtimeProblem();
if (problem !== null) exitWith(problem);
// Loaded only then: an older runtime has not all that the rest is made of. A node runs for long, and other
// commands would take memory in it.
const commands = Deno.args[0] === "start"
  ? import("./cli/commands/start.ts")
  : import("./cli/mod.ts");
const { main } = await commands.catch((error) => {
  const problem = Deno.build.standalone ? addonProblem(error) : null;
  if (problem === null) throw error;
  exitWith(problem);
});
Deno.exit(await main(Deno.args));
