import { assert, assertEquals } from "../testing/assert.ts";
import { processUse, threadMs } from "./process_usage.ts";
import { procFileSize, readProcFile } from "./proc_file.ts";

Deno.test("process use: every number is there that this system tells, and plausible", () => {
  const use = processUse();
  assert(use.cpuSeconds > 0 && use.residentBytes > 1e6 && use.openFilesMax > 0);
  assert(Math.abs(use.startSeconds * 1000 - performance.timeOrigin) < 1);
  if (Deno.build.os !== "linux") return;
  assert(use.virtualBytes! > use.residentBytes);
  assert(use.diskReadBytes! >= 0 && use.diskWrittenBytes! >= 0);
  assert(use.openFiles === null || use.openFiles > 2);
});

Deno.test("process use: the event loop's thread has worked after it has worked", () => {
  const before = threadMs();
  while (threadMs() - before < 1);
  assert(threadMs() <= processUse().cpuSeconds * 1000 + 100);
});

Deno.test("files in /proc: one that is not there has neither content nor size", () => {
  assertEquals(readProcFile("/proc/0/stat"), null);
  assertEquals(procFileSize("/proc/0/fd"), null);
});
