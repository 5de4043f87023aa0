#!/usr/bin/env node
/** The `takhin` command. Runs the program on Deno and forwards signals and the exit status. */
import { spawn } from "node:child_process";
import { constants } from "node:os";
import process from "node:process";
import { denoCommand, forwardSignals, startFailure } from "./runtime.js";

// The program identifies its launcher by this title, and shuts down if the launcher is killed.
process.title = "takhin";

function commandOrExit() {
  try {
    return denoCommand("main.js", process.argv.slice(2));
  } catch (error) {
    console.error(`takhin: ${error.message}`);
    process.exit(1);
  }
}

const { command, args, env } = commandOrExit();
const child = spawn(command, args, { env, stdio: "inherit" });
forwardSignals(process, child);
child.on("error", (error) => {
  console.error(`takhin: ${startFailure(error).message}`);
  process.exitCode = 1;
});
child.on("exit", (code, signal) => {
  if (signal === null) process.exit(code);
  // Re-raise the child's signal. Set an exit code too, because not every signal terminates Node.
  process.exitCode = 128 + constants.signals[signal];
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
});
