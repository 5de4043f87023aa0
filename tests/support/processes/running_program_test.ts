import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";
import { RunningProgram } from "./running_program.ts";
import { ProgramError } from "./spawn.ts";

/** The programs need a POSIX shell and signals. */
const ignore = Deno.build.os === "windows";

const shell = (script: string) =>
  new RunningProgram("sh", ["sh", "-c", script], { stdin: "piped" });

Deno.test(
  "RunningProgram: an early exit fails with the status and the error output",
  { ignore },
  async () => {
    await using program = shell("echo broken >&2; exit 3");
    await assertRejects(() => program.ready(/ready/), ProgramError, "(exit status 3): broken");
  },
);

Deno.test(
  "RunningProgram: a request returns a line that spans many chunks",
  { ignore },
  async () => {
    await using program = shell("exec cat");
    for (const line of ["x".repeat(300_000), ""]) assertEquals(await program.request(line), line);
    assertEquals((await program.closeInput()).code, 0);
  },
);

Deno.test("RunningProgram: a request that times out kills the program", { ignore }, async () => {
  await using program = shell("read first; read second");
  await assertRejects(() => program.request("first", 1), ProgramError, "within 1 ms");
  assert(program.hasExited);
  await assertRejects(() => program.request("second"), ProgramError, "SIGKILL");
  assertEquals((await program.closeInput()).signal, "SIGKILL");
});

Deno.test("RunningProgram: each run appends to the log file", { ignore }, async () => {
  await using directory = await TemporaryDirectory.create();
  const logPath = directory.join("log");
  for (const word of ["a", "b"]) {
    await new RunningProgram("echo", ["echo", word], { logPath }).exited;
  }
  assertEquals(await Deno.readTextFile(logPath), "a\nb\n");
});

Deno.test(
  "RunningProgram: stop() rejects a shutdown that is not graceful",
  { ignore },
  async () => {
    await using program = shell("read line");
    await assertRejects(() => program.stop(), ProgramError, "failed to shut down gracefully");
  },
);
