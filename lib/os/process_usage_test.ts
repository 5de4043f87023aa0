import { assert, assertEquals } from "../testing/assert.ts";
import { processUsage, startRunningTime, threadCpuMs } from "./process_usage.ts";
import { procFileSize, readProcFile } from "./proc_file.ts";

Deno.test("processUsage() returns plausible values for everything that the OS reports", () => {
  const usage = processUsage();
  assert(usage.cpuSeconds > 0 && usage.residentBytes > 1e6 && usage.openFilesMax > 0);
  assert(Math.abs(usage.startSeconds * 1000 - performance.timeOrigin) < 1);
  if (Deno.build.os !== "linux") return;
  assert(usage.virtualBytes! > usage.residentBytes);
  assert(usage.diskReadBytes! >= 0 && usage.diskWrittenBytes! >= 0);
  assert(usage.openFiles === null || usage.openFiles > 2);
});

Deno.test("threadCpuMs() increases with work and stays within the process's CPU time", () => {
  const before = threadCpuMs();
  while (threadCpuMs() - before < 1);
  assert(threadCpuMs() <= processUsage().cpuSeconds * 1000 + 100);
});

Deno.test("readProcFile() and procFileSize() return null for a missing file", () => {
  assertEquals(readProcFile("/proc/0/stat"), null);
  assertEquals(procFileSize("/proc/0/fd"), null);
});

Deno.test("startRunningTime() advances while the event loop is blocked", () => {
  const running = startRunningTime();
  if (running === null) return; // It requires Linux with glibc 2.34 or later.
  const never = new Int32Array(new SharedArrayBuffer(4));
  for (let i = 0; i < 600 && running.elapsedMs() === 0; i++) Atomics.wait(never, 0, 0, 100);
  running.stop();
  assert(running.elapsedMs() > 0);
});
